package bounded

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// inSQL returns the job of a query over the events e and f and the table p, as far as it names them. Their times are seconds.
func inSQL(t *testing.T, options, query string) *plan.Plan {
	t.Helper()
	const rest = "v TEXT, n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json', time.unit = 's'"
	var text string
	for _, name := range []string{"e", "f"} {
		if strings.Contains(query, " "+name+" ") {
			text += "CREATE SOURCE " + name + " (k INT, " + rest + ");\n"
		}
	}
	if strings.Contains(query, " p ") {
		text += "CREATE TABLE p (k INT PRIMARY KEY, " + rest + ", envelope = 'upsert');\n"
	}
	f, err := sqljob.Open("j.sql", []byte(text+"CREATE MATERIALIZED VIEW j "+options+" AS "+query), nil)
	if err != nil {
		t.Fatal(err)
	}
	j, err := job.Load("j", f.Text, job.PinsOf(parse(t, string(f.Text)))) // as a replica does
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func record(k int, v string, n, ts int) string {
	return fmt.Sprintf(`{"k":%d,"v":%q,"n":%d,"ts":%d}`+"\n", k, v, n, ts)
}

// everywhere returns a run in which all topics have the same records.
func everywhere(t *testing.T, j *plan.Plan, records string) Config {
	var files []string
	for _, in := range j.Sources() {
		files = append(files, in.Topic, records)
	}
	return configOver(t, j, files...)
}

const (
	hoursOfE = "TUMBLE( e , ts, INTERVAL '1' HOUR)"
	lookup   = " FROM e JOIN p FOR SYSTEM_TIME AS OF e.ts ON e.k = p.k"
	interval = " FROM e JOIN f ON e.k = f.k AND f.ts BETWEEN e.ts AND e.ts + INTERVAL '5' SECOND"
)

// eventStages are queries that give v and ts of each record once, if its key has no other.
var eventStages = []string{
	"SELECT v, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, k ORDER BY ts) AS r FROM " + hoursOfE + ") WHERE r = 1",
	"SELECT v, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) AS r FROM e ) WHERE r = 1",
	"SELECT v, ts FROM (SELECT *, RANK() OVER (ORDER BY k) AS r FROM e ) WHERE r <= 9",
	"SELECT v, ts FROM (SELECT e.v, e.ts, ROW_NUMBER() OVER (PARTITION BY e.k ORDER BY e.n) AS r" + interval + ") WHERE r = 1",
	"SELECT a.v, a.ts FROM " + hoursOfE + " a JOIN TUMBLE( f , ts, INTERVAL '1' HOUR) b ON a.k = b.k AND a.window_start = b.window_start",
	"SELECT e.v, e.ts FROM e JOIN f ON e.k = f.k",
	"SELECT e.v, e.ts FROM p JOIN e ON e.k = p.k",
	"SELECT p.v, e.ts" + lookup,
	"SELECT f.v, f.ts" + interval,
	"SELECT v, ts FROM p ",
}

// shuffled has keys in another order than times, and ties at both ends.
var shuffled = record(4, "first", 1, 10) + record(1, "b", 1, 10) + record(6, "cc", 1, 20) + record(5, "ddd", 1, 30) + record(2, "last", 1, 30)

func TestFirstAndLastGoByEventTimeAndThenByTheLogAfterAnyStage(t *testing.T) {
	for _, stage := range eventStages {
		for query, want := range map[string]string{
			"SELECT first_value(v) AS a, last_value(v) AS z FROM (%s)":                                  `[]["first","last"]`,
			"SELECT v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY ts DESC) AS o FROM (%s)) WHERE o = 1": `[]["last"]`,
			"SELECT v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY ts) AS o FROM (%s)) WHERE o = 1":      `[]["first"]`,
		} {
			query = fmt.Sprintf(query, stage)
			if got := valuesOf(t, everywhere(t, inSQL(t, "", query), shuffled)); got != want {
				t.Errorf("%s\ngives %s, want %s", query, got, want)
			}
		}
	}
}

// lendingShard overwrites each slot and cell as soon as its stream moves on.
type lendingShard struct{ Shard }

func (s lendingShard) Slots() rows.Stream { return &lending{Stream: s.Shard.Slots()} }

type lending struct {
	rows.Stream
	slot crdt.Slot
	cell []byte
}

func (l *lending) Slot() crdt.Slot { return l.slot }
func (l *lending) Cell() []byte    { return l.cell }

func (l *lending) Next() bool {
	borrowed.Release(l.slot.Key)
	borrowed.Release(l.cell)
	if !l.Stream.Next() {
		return false
	}
	l.slot = l.Stream.Slot()
	l.slot.Key = slices.Clone(l.slot.Key)
	l.cell = slices.Clone(l.Stream.Cell())
	return true
}

// finished returns a run that has given its rows to each.
func finished(t *testing.T, cfg Config, each func(*rows.Row)) *Run {
	t.Helper()
	r, err := New(cfg)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err == nil {
		err = r.Rows(func(row *rows.Row) error { each(row); return nil })
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTheValuesOfEveryStagesRowsOutlastTheirBuffers(t *testing.T) {
	queries := append([]string{"SELECT v FROM e "}, eventStages...)
	for _, window := range []string{hoursOfE, "HOP( e , ts, INTERVAL '5' SECOND, INTERVAL '10' SECOND)", "SESSION( e , ts, INTERVAL '1' SECOND)"} {
		queries = append(queries, "SELECT v, min(v) AS a, last(v) AS b, topk(v, 2) AS c, collect(v, 2) AS d, max_by(v, v) AS g FROM "+window+" GROUP BY window_start, v")
	}
	for _, query := range queries {
		for i, stage := range inSQL(t, "", query).Stages {
			cfg := everywhere(t, stage.Plan, shuffled)
			cfg.Stage = stage
			cfg.Shard = lendingShard{NewMemory()}
			var kept, copied []crdt.Value
			finished(t, cfg, func(row *rows.Row) {
				kept = slices.Concat(kept, row.KeyValues, row.Values)
				copied = slices.Concat(copied, row.Clone().KeyValues, row.Clone().Values)
			})
			if len(kept) == 0 || !slices.Equal(kept, copied) {
				t.Errorf("%s\nstage %d gave %v, which became %v", query, i, copied, kept)
			}
		}
	}
}

func TestAJoinedRecordIsLateOnlyOnceTheWindowThatCountsItHasClosed(t *testing.T) {
	records := record(1, "", 1, 600) + record(2, "", 1, 300) + record(3, "", 1, 3600) + record(4, "", 1, 3500)
	for _, join := range []string{lookup, interval} {
		j := inSQL(t, "", "WITH x AS (SELECT e.ts"+join+") SELECT count(*) AS n FROM TUMBLE(x, ts, INTERVAL '1' HOUR) GROUP BY window_start")
		if got := valuesOf(t, everywhere(t, j, records)); !strings.HasPrefix(got, "[][2]\n[][1]\n") || !strings.Contains(got, " late ") {
			t.Errorf("by the hour%s:\n%s", join, got)
		}
		if got := valuesOf(t, everywhere(t, inSQL(t, "", "SELECT count(*) AS n"+join), records)); got != "[][4]" {
			t.Errorf("over all time%s:\n%s", join, got)
		}
	}
}

func TestMovedWindowsTakeInnerOnesByTheirStart(t *testing.T) {
	const hour, lastOfJanuary = 3600, 30 * 24 * 3600
	records := record(1, "", 1, lastOfJanuary+17*hour) + record(1, "", 2, lastOfJanuary+18*hour+600) + record(1, "", 4, lastOfJanuary+19*hour)
	for _, c := range [][2]string{{"zone = 'Asia/Kolkata'", "DAY"}, {"zone = 'Asia/Kolkata'", "MONTH"}, {"offset = '1110m'", "DAY"}} {
		j := inSQL(t, "WITH (window."+c[0]+")", "WITH x AS (SELECT window_start, sum(n) AS n FROM "+hoursOfE+" GROUP BY window_start) "+
			"SELECT sum(n) AS n FROM TUMBLE(x, window_start, INTERVAL '1' "+c[1]+") GROUP BY window_start")
		if got := valuesOf(t, everywhere(t, j, records)); got != "[][3]\n[][4]" {
			t.Errorf("%s:\n%s", c, got)
		}
	}
}

func TestAnEmptiedTableHasATotalAndNoFirstPlace(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT count(*) AS c, sum(n) AS s FROM p WHERE n > 0":                                         "[][0,null]",
		"SELECT v, count(*) AS c FROM p WHERE n > 0 GROUP BY v":                                        "",
		"SELECT v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY n) AS r FROM p WHERE n > 0) WHERE r = 1": "",
	} {
		if got := valuesOf(t, everywhere(t, inSQL(t, "", query), record(1, "", 1, 1)+record(1, "", 0, 2))); got != want {
			t.Errorf("%s\ngives %q, want %q", query, got, want)
		}
	}
}

func TestAnUpdateWhoseExpressionFailsStillReplacesItsRow(t *testing.T) {
	records := record(1, "old", 2, 1) + record(1, "new", 0, 2)
	for _, query := range []string{"SELECT k, v, 6 / n AS x FROM p ", "SELECT k, v FROM p WHERE 6 / n > 1"} {
		if got := valuesOf(t, everywhere(t, inSQL(t, "", query), records)); !strings.HasPrefix(got, "1 invalid in the last stage: k=1") {
			t.Errorf("%s\ngives %q, and should leave the row out", query, got)
		}
	}
	cfg := everywhere(t, parse(t, `{name: j, sources: [{topic: p, format: json, table: true, envelope: upsert, key: [k]}], select: {v: v, x: 6 / n}}`), records)
	if got := valuesOf(t, cfg); got != `[1]["new",null]` {
		t.Errorf("without nulls: sql, the row is %q", got)
	}
	if r := finished(t, cfg, func(*rows.Row) {}); r.Lacks() == "" || len(r.Warnings()) != 1 {
		t.Errorf("without nulls: sql, the run lacks %q, and warns of %q", r.Lacks(), r.Warnings())
	}
}

func TestAJoinWithATableHasNoLimitOnPairs(t *testing.T) {
	long.Test(t, "it joins over a million pairs")
	one := record(1, "", 1, 1)
	j := inSQL(t, "", "SELECT count(*) AS c FROM e JOIN p ON e.k = p.k AND e.n > p.n")
	if got := valuesOf(t, configOver(t, j, "e", strings.Repeat(one, 1_000_000)+record(1, "", 2, 1), "p", one)); got != "[][1]" {
		t.Errorf("%.200s", got)
	}
}

func TestEachTimeOfADebeziumTableHasItsOwnUnit(t *testing.T) {
	const file = `CREATE TABLE p (k INT %s, d DATE, ms TIMESTAMP(3), us TIMESTAMP, born TIMESTAMP(6), never TIMESTAMP(3))
		WITH (format = 'json', envelope = 'debezium' %s); CREATE MATERIALIZED VIEW j AS SELECT * FROM p`
	const change = `{"op":"c","after":{"k":1,"d":20513,"ms":1772323200000,"us":1772323200000000,` +
		`"born":31536000000001,"never":253402214400000}}`
	want := "[1][" + strings.Repeat(`"2026-03-01T00:00:00.000Z",`, 3) + `"1971-01-01T00:00:00.000001Z","9999-12-31T00:00:00.000Z"]`
	for _, unit := range []string{"", ", time.unit = 'us'"} {
		f, err := sqljob.Open("j.sql", fmt.Appendf(nil, file, "PRIMARY KEY", unit), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := valuesOf(t, configOver(t, parse(t, string(f.Text)), "p", change)); got != want {
			t.Errorf("%q:\n got %s\nwant %s", unit, got, want)
		}
	}
	if _, err := sqljob.Open("j.sql", fmt.Appendf(nil, file, "", ""), nil); err == nil || !strings.Contains(err.Error(), "needs a primary key") {
		t.Errorf("without a key: %v", err)
	}
}
