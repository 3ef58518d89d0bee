package sqljob

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

const copyOfV = `CREATE TABLE parcels (id INT PRIMARY KEY, v %s) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW copied AS SELECT id, v FROM parcels;`

// Each case has a column's type, its schema in Kafka Connect or a dash, and then a value in each line.
func TestDebeziumsValuesAreReadAsTheirDatabaseMeansThem(t *testing.T) {
	datadriven.RunTest(t, "testdata/debezium", func(t *testing.T, d *datadriven.TestData) string {
		lines := strings.Split(d.Input, "\n")
		f, j := mustParse(t, "x.sql", fmt.Sprintf(copyOfV, lines[0]))
		j = asOnANode(t, f, j)
		return strings.Join(lists.Map(lines[2:], func(value string) string { return copyOf(t, j, lines[1], value) }), "\n")
	})
}

// copyOf returns what becomes of one value, with the first words of any warning.
func copyOf(t *testing.T, j *plan.Plan, schema, value string) (out string) {
	record := `{"op":"c","after":{"id":1,"v":` + value + `}}`
	if schema != "-" {
		record = `{"schema":{"type":"struct","fields":[{"type":"struct","field":"after","fields":[{"field":"v",` + schema + `}]}]},"payload":` + record + "}"
	}
	file := filepath.Join(t.TempDir(), "parcels")
	if err := os.WriteFile(file, []byte(record), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: 1e12, Inputs: []bounded.Input{{Region: bounded.DefaultRegion, Topic: "parcels", File: file}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Read(t.Context()); err != nil {
		if _, why, stops := strings.Cut(err.Error(), "would stop here: "); stops {
			return "invalid: " + why
		}
		return "fails: " + err.Error()
	}
	err = r.Rows(func(row *rows.Row) error {
		out = string(row.Values[len(row.Values)-1].AppendJSON(nil))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, warning := range r.Warnings() {
		out += " -- " + strings.TrimPrefix(warning, file+" line 1: ")
	}
	return out
}

func TestADocumentOfTenThousandLevelsIsCopied(t *testing.T) {
	_, j := mustParse(t, "x.sql", fmt.Sprintf(copyOfV, "JSONB"))
	nested := func(levels int) string { return `"` + strings.Repeat("[", levels) + strings.Repeat("]", levels) + `"` }
	if got := copyOf(t, j, "-", nested(10_000)); got != nested(10_000) {
		t.Errorf("it becomes %.200s", got)
	}
	if got := copyOf(t, j, "-", nested(10_001)); !strings.Contains(got, "nests more than 10,000 levels") {
		t.Errorf("a deeper one becomes %.200s", got)
	}
}

func TestAScriptTellsItsDatabaseOfZoneBytesAndDocuments(t *testing.T) {
	f, j := mustParse(t, "x.sql", `SET 'table.local-time-zone' = 'Asia/Shanghai';
		CREATE TABLE s (id INT, ms BIGINT, hash BYTES) WITH ('connector' = 'kafka', 'topic' = 's', 'format' = 'json');
		CREATE TABLE seen (id INT, seen TIMESTAMP(3), digest BYTES, doc STRING, PRIMARY KEY (id) NOT ENFORCED)
			WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db/shop?stringtype=unspecified', 'table-name' = 'seen');
		INSERT INTO seen SELECT id, TO_TIMESTAMP_LTZ(ms, 3), hash, JSON_OBJECT('id' VALUE id) FROM s;`)
	if flat := sinks.TraitsOf(j.Emit.Sinks[0]).Flat; flat.Zone != "Asia/Shanghai" || flat.Columns[1].Kind != sqltype.Timestamp || !flat.Columns[2].Base64 {
		t.Errorf("the sink is %+v", flat)
	}
	earlier := sourcemap.Of(f.Text).Attach(regexp.MustCompile(`(?m)^ *parse_texts: true\n`).ReplaceAll(withoutTypes(f.Translation()), nil), job.MaxFileBytes)
	if bytes.Contains(earlier, []byte("parse_texts")) {
		t.Fatalf("the option is still in\n%s", earlier)
	}
	for _, file := range [][]byte{f.Translation(), earlier} {
		p, err := job.LoadJob("x.yaml", file)
		if err != nil {
			t.Fatal(err)
		}
		got := p.JSONMembers(p.Types.Rows, p.Emit.Sinks[0].(sinks.PostgresSink).ParsesTexts)
		if !slices.ContainsFunc(got, func(c sinks.FlatColumn) bool { return c.From == "doc" }) {
			t.Errorf("the documents are %+v in\n%s", got, file)
		}
	}
}
