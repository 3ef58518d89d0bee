package sqljob

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// deploy returns the job v after a text is applied, as a session does it: in place if its meaning stays, and else by a replay.
// running is nil for a new job.
func deploy(t *testing.T, running *plan.Plan, text string) *plan.Plan {
	t.Helper()
	d := Deployment{Running: func(name string, _ bool) ([]byte, error) {
		if running == nil || name != running.Name {
			return nil, nil
		}
		return running.File, nil
	}}
	files, err := OpenAt(t.Context(), d, "v.sql", []byte(text), nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if running != nil {
		if changed, err := job.Load("v.sql", files[0].Text, job.PinsOf(running)); err == nil && changed.Meaning() == running.Meaning() {
			return changed
		}
	}
	begun, err := job.Begin("v.sql", files[0].Text, plan.Stored{})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return begun
}

func TestAJobThatIsBuiltStatementByStatementEqualsThatOfOneFile(t *testing.T) {
	const (
		table   = "CREATE TABLE p (k TEXT PRIMARY KEY, n INT) WITH (format = 'json', envelope = 'upsert');"
		topic   = "kafka.topic = 'out'"
		keyed   = "kafka.topic = 'out', kafka.form = 'append', kafka.key = 'k'"
		upserts = "kafka.topic = 'out', kafka.form = 'upsert', kafka.key = 'k'"
		second  = "kafka.topic = 'second'"
		shared  = "postgres.target = 'shop', postgres.table = 'out'"
	)
	events := []string{topic, keyed, upserts, shared, topic + ";" + second, topic + ";" + shared, shared + ";" + topic, shared + ";" + keyed}
	updates := []string{topic, upserts, shared, topic + ";" + second, topic + ";" + shared, shared + ";" + topic}
	for query, sinks := range map[string][]string{
		"SELECT k, n FROM e":                              events,
		"SELECT k, n FROM e UNION ALL SELECT k, n FROM f": events,
		"SELECT k, window_end, count(*) AS n FROM TUMBLE(e, ts, INTERVAL '1' HOUR) GROUP BY window_end, k":  events,
		"SELECT k, window_end, count(*) AS n FROM SESSION(e, ts, INTERVAL '1' HOUR) GROUP BY window_end, k": events,
		firstsOfE: events,
		"SELECT k, sum(n) OVER (PARTITION BY k ORDER BY ts RANGE INTERVAL '1' HOUR PRECEDING) AS n FROM e":          events,
		"SELECT k, lag(n) OVER (PARTITION BY k ORDER BY ts) AS n FROM e":                                            events,
		"SELECT e.k, f.n FROM e JOIN f ON e.n = f.n AND f.ts BETWEEN e.ts AND e.ts + INTERVAL '1' MINUTE":           events,
		"SELECT e.k, p.n FROM e JOIN p FOR SYSTEM_TIME AS OF e.ts ON e.k = p.k":                                     events,
		"SELECT e.k, f.n FROM e JOIN f ON e.n = f.n":                                                                events,
		"SELECT k, window_end, count(*) AS n FROM TUMBLE((" + firstsOfE + "), ts, INTERVAL '1' HOUR) GROUP BY 1, 2": updates,
		countOfE:             updates,
		"SELECT k, n FROM p": updates,
		"SELECT k, n FROM e QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) <= 3": updates,
	} {
		for _, options := range sinks {
			text := viewSources + table + "CREATE MATERIALIZED VIEW v AS " + query + ";"
			stepwise := deploy(t, nil, text)
			for sink := range strings.SplitSeq(options, ";") {
				text += "CREATE SINK FROM v WITH (" + sink + ");"
				stepwise = deploy(t, stepwise, text)
			}
			whole := deploy(t, nil, text)
			// The order of its source includes that of each key.
			hasOrder := func(change string) bool {
				return stepwise.Stored.SourceOrder && strings.Contains(change, plan.KeepOrder)
			}
			changes, settings := stepwise.Diff(whole)
			if differences := slices.DeleteFunc(slices.Concat(changes, settings), hasOrder); len(differences) > 0 {
				t.Errorf("%s with %s differs in %v", query, options, differences)
			}
			if lacks := slices.DeleteFunc(whole.Stored.Names(), func(pin string) bool { return slices.Contains(stepwise.Stored.Names(), pin) }); len(lacks) > 0 {
				t.Errorf("%s with %s lacks %v", query, options, lacks)
			}
		}
	}
}
