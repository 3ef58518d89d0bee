package query

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

// readDocuments returns the first value of a query's first row, after its type. The relation d has a job's column of JSON.
func readDocuments(t *testing.T, text string, documents ...string) (string, error) {
	var rows [][]crdt.Value
	for _, doc := range documents {
		rows = append(rows, []crdt.Value{crdt.Text(doc), crdt.Text(doc)})
	}
	d := &twins{source: relations{holding("d", []Column{{"doc", sqltype.Of(sqltype.JSON)}, {"plain", textType}}, rows, nil)}}
	q, got, err := d.rows(t.Context(), text)
	if err != nil {
		return "", err
	}
	return pgcatalog.TypeOf(q.Columns[0].Type).Name + " " + string(got[0][0].AppendJSON(nil)), nil
}

func TestAJobsJSONIsJSONB(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT count(DISTINCT doc) FROM d`:                           "bigint 3",
		`SELECT count(*) FROM d WHERE doc = '{"b": 2, "a": 1}'`:       "bigint 2",
		`SELECT count(*) FROM d WHERE plain = '{"b":2,"a":1}'::jsonb`: "bigint 2",
		`SELECT count(*) FROM d WHERE doc::text <> ''`:                "bigint 4",
		`SELECT doc FROM d ORDER BY doc LIMIT 1`:                      `jsonb "9"`,
		`SELECT coalesce(doc, '{}') || doc FROM d LIMIT 1`:            `jsonb "[100,100]"`,
		`SELECT coalesce(doc -> 'a', '0') FROM d LIMIT 1`:             `jsonb "0"`,
		`SELECT doc::text FROM d WHERE doc -> 'a' = '1' OFFSET 1`:     `text "{\"a\": 1.0, \"b\": 2}"`,
		`SELECT jsonb_agg(doc)::text FROM d WHERE doc < '101'`:        `text "[100, 9]"`,
		`SELECT json_build_object('b', 1, 'a', 2)::text`:              `text "{\"b\":1,\"a\":2}"`,
		`SELECT json_agg(doc) FROM d WHERE doc < '101'`:               `json "[100, 9]"`,
	} {
		if got, err := readDocuments(t, text, `100`, `9`, `{"a":1,"b":2}`, `{"b":2,"a":1.0}`); got != want {
			t.Errorf("%s gives %s, %v; want %s", text, got, err, want)
		}
	}
	if _, err := readDocuments(t, `SELECT count(*) FROM d WHERE doc -> 'a' = 'red'`); err == nil || !strings.Contains(err.Error(), "->>") {
		t.Errorf("a comparison with what is no JSON gives %v", err)
	}
}

func TestJSONThatIsTooDeepToCompareIsAnError(t *testing.T) {
	deepest := strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000)
	for _, text := range []string{"SELECT count(*) FROM d GROUP BY doc", "SELECT count(*) OVER (ORDER BY doc) FROM d"} {
		if got, err := readDocuments(t, text, deepest, " "+deepest); got != "bigint 2" {
			t.Errorf("%s gives %s, %v", text, got, err)
		}
		if _, err := readDocuments(t, text, "["+deepest+"]"); err == nil || !strings.Contains(err.Error(), "more than 10,000 levels") {
			t.Errorf("one level deeper, %s gives %v", text, err)
		}
	}
}
