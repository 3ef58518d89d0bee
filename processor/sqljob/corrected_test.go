package sqljob

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// asPinned returns the job that replicas run for a file which was applied at a format, with some later versions.
func asPinned(file []byte, inForce uint32, later ...job.Pinned) (*job.Job, error) {
	j, err := job.ParsePinned("x.sql", file, append(job.BuiltinsAt(inForce), later...))
	if err != nil {
		return nil, err
	}
	return job.ParsePinned("x.sql", file, j.Builtins())
}

// A case is a file, and after each line `== TOPIC` that topic's records. It shows the right rows, and those that a job of format 12 must
// keep giving, with what its owner is told.
func TestNewJobsAreCorrectedAndRunningOnesAreTold(t *testing.T) {
	datadriven.RunTest(t, "testdata/corrected", func(t *testing.T, d *datadriven.TestData) string {
		parts := strings.Split(d.Input, "\n== ")
		var inputs []bounded.Input
		for _, part := range parts[1:] {
			topic, records, _ := strings.Cut(part, "\n")
			file := filepath.Join(t.TempDir(), topic)
			if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
				t.Fatal(err)
			}
			inputs = append(inputs, bounded.Input{Region: bounded.DefaultRegion, Topic: topic, File: file})
		}
		return results(t, 3, format.Repair, parts[0], inputs) + "format 12:\n" + results(t, translation.ThirdRelease, format.Repair-1, parts[0], inputs)
	})
}

func results(t *testing.T, v translation.Version, inForce uint32, text string, inputs []bounded.Input) string {
	f, err := open(v, "x.sql", []byte(text), beside)
	if err != nil {
		return err.Error() + "\n"
	}
	j, err := asPinned(f.Text, inForce, job.Pinned{Name: "event_total", Version: 1}) // else every total is advised a replay
	if err != nil {
		t.Fatal(err)
	}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: log.NoTimestamp, Inputs: inputs})
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}

	var lines []string
	columns := slices.Concat(j.KeyColumns(), j.ValueColumns())
	if err := r.Rows(func(row *job.Row) error {
		line := " "
		for i, value := range slices.Concat(row.KeyValues, row.Values) {
			if c := columns[i]; c.Name != "row" {
				line += fmt.Sprintf(" %s:%s=%s", c.Name, c.Type, value.AppendJSON(nil))
			}
		}
		lines = append(lines, line+"\n")
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	for _, l := range r.LeftOut() {
		lines = append(lines, fmt.Sprintf("  %d %s: %s\n", l.Events, l.Outcome, l.Reason))
	}
	if strings.Contains(strings.Join(j.Warnings(), ""), "watershed job replay v") {
		lines = append(lines, "  a replay is advised\n")
	}
	return strings.Join(lines, "")
}

func TestARunningTotalOfNoEventsHasNoRowUntilItIsReplayed(t *testing.T) {
	f, err := Open("x.sql", []byte(fileOf("SELECT count(*) FROM a")), beside)
	if err != nil {
		t.Fatal(err)
	}
	for inForce, want := range map[uint32]bool{format.Lossless - 1: false, format.Lossless: true} {
		j, err := asPinned(f.Text, inForce)
		if err != nil {
			t.Fatal(err)
		}
		if told := strings.Contains(fmt.Sprint(j.Warnings()), "the total of no events"); j.Stage().Total != want || told == want {
			t.Errorf("at format %d the row exists: %t; the warnings are %q", inForce, j.Stage().Total, j.Warnings())
		}
	}
}

func TestADeploymentGetsTheTranslationThatItNeeds(t *testing.T) {
	file := func(item string) []byte {
		return []byte("CREATE SOURCE s (d DECIMAL(9,2), t TEXT) WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS SELECT " + item + " AS x FROM s")
	}
	first := func(item string) []byte {
		f, err := open(translation.ThirdRelease, "x.sql", file(item), beside)
		if err != nil {
			t.Fatal(err)
		}
		return f.Translation()
	}
	const twice = "to_timestamp(t, 'YYYY-MM-DD HH24:MM')"
	for _, c := range []struct {
		item    string
		running []byte
		inForce uint32
		want    []string
	}{
		{"d / 3", nil, 13, []string{"quotient(d, 3)"}},
		{"d / 3", first("d / 3"), 13, []string{"d / 3", "job replay v --job x.sql"}},
		{"d / 3", append(first("d / 3"), "retention: 9h\n"...), 13, []string{"d / 3"}},
		{"d / 4", first("d / 3"), 13, []string{"quotient(d, 4)"}},
		{"d / 3", nil, 12, []string{"d / 3", "needs format 13"}},
		{twice, first(twice), 13, []string{"parse_time", "would be refused"}},
		{twice, nil, 12, []string{"refused: ", "month twice"}},
	} {
		f, err := only(OpenAt(t.Context(), Deployment{
			Running: func(*plan.Plan) (Running, error) { return Running{File: c.running}, nil },
			Accepts: func(j *plan.Plan) (bool, error) {
				_, err := asPinned(j.File, c.inForce)
				return err == nil, nil
			},
		}, "x.sql", file(c.item), beside))
		got := fmt.Sprint("refused: ", err)
		if err == nil {
			got = fmt.Sprint(string(f.Text), f.Warnings)
		}
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s at format %d gives\n%s\nwant %q", c.item, c.inForce, got, want)
			}
		}
	}
}

func TestARunningJobKeepsItsJoinWithASubquery(t *testing.T) {
	text := []byte(fileOf("SELECT id FROM a WHERE x = (SELECT max(x) FROM b) AND x / 3.0 > 0"))
	for _, v := range []translation.Version{translation.ThirdRelease, 3} {
		running, err := open(v, "x.sql", text, beside)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(running.Translation()), "join: {type: left}") {
			t.Errorf("version %d has changed:\n%s", v, running.Translation())
		}
		f, err := only(OpenAt(t.Context(), OfNode(format.Repair, func(string) []byte { return running.Text }), "x.sql", text, beside))
		if err != nil {
			t.Fatal(err)
		}
		if string(f.Translation()) != string(running.Translation()) || !strings.Contains(fmt.Sprint(f.Warnings), "job replay v") {
			t.Errorf("a job of version %d is applied again as\n%s%v", v, f.Translation(), f.Warnings)
		}
	}
}

func TestAMessageLeavesTheUsersTextAlone(t *testing.T) {
	_, _, err := parse("stages.v2.sql", fileOf("SELECT count(*) FROM a; CREATE SINK FROM v WITH (kafka.topic = 'stages.eu.sources[0] x')"))
	if got := fmt.Sprint(err); !strings.HasPrefix(got, "stages.v2.sql:2:") || !strings.Contains(got, `"stages.eu.sources[0] x"`) {
		t.Error(got)
	}
}

func TestACastGivesItsPlacesToTheProductOfAJoinedSum(t *testing.T) {
	_, j, err := parse("x.sql", `CREATE SOURCE u (k BIGINT, n BIGINT, p DECIMAL(8,2), ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE MATERIALIZED VIEW v (PRIMARY KEY (k)) AS SELECT a.k, CAST(price + price * greatest(units - 1, 0) AS DECIMAL(12,2)) AS amount
FROM (SELECT k, sum(n) AS units FROM u GROUP BY k) a JOIN (SELECT k, max(p) AS price FROM u GROUP BY k) b ON a.k = b.k;`)
	file := filepath.Join(t.TempDir(), "u.jsonl")
	if err = errors.Join(err, os.WriteFile(file, []byte(`{"k":1,"n":2,"p":5.5,"ts":"2026-01-01 00:00:00"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := rowsOf(t, j, "u", file); !strings.Contains(got, `"amount":11.00`) {
		t.Errorf("got %s", got)
	}
}
