package sqljob

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

const mixedColumns = "id INT, k INT, doc JSONB, other JSONB, ts TIMESTAMP, tz TIMESTAMPTZ"

// mixedRecords returns records whose JSON has equal values in different spellings. One time is in the hour that New York has twice.
func mixedRecords() (records []string) {
	docs := []string{`{"a":9,"bb":[1,2]}`, `{"bb":[1.0,2],"a":9}`, `{"a":100}`, `1e2`, `100`, `"x"`, `null`, `{"bb":[1,2],"a":9.0}`, `[]`, `9`}
	times := []string{"03-01T02:00", "03-01T02:10", "03-01T02:20", "03-01T03:30", "03-01T20:00", "03-08T02:30", "03-08T07:30", "11-01T01:30", "11-01T05:30", "11-01T06:30"}
	for i, doc := range docs {
		records = append(records, fmt.Sprintf(`{"id":%d,"k":%d,"doc":%s,"other":%s,"ts":%[5]s,"tz":%[6]s,"nested":{"at":%[5]s,"ats":[%[5]s]}}`,
			i+1, i%3, doc, docs[(i+1)%5], `"2026-`+times[i]+`:00"`, `"2026-`+times[i]+`:00Z"`))
	}
	return records
}

func mixedJob(query string) string {
	if query, ok := strings.CutPrefix(query, "RisingWave "); ok {
		return "CREATE SOURCE s (" + mixedColumns + ", WATERMARK FOR tz AS tz) WITH (connector = 'kafka', topic = 's', " +
			"properties.bootstrap.server = 'kafka:9092') FORMAT PLAIN ENCODE JSON; CREATE MATERIALIZED VIEW v AS " + query
	}
	watermark := ""
	if strings.Contains(query, "TUMBLE(s, ts") {
		watermark = ", WATERMARK FOR ts AS ts"
	}
	return "CREATE SOURCE s (" + mixedColumns + ", nested ROW<at TIMESTAMP, ats ARRAY<TIMESTAMP>>" + cmp.Or(watermark, ", WATERMARK FOR tz AS tz") +
		") WITH (format = 'json'); CREATE MATERIALIZED VIEW v AS " + query
}

func TestJSONAndTimesGiveTheRowsThatPostgreSQLGives(t *testing.T) {
	server, dir := postgres.Serve(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "s"), []byte(strings.Join(mixedRecords(), "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	server.Query(t, "CREATE TABLE s AS SELECT * FROM jsonb_to_recordset('["+strings.Join(mixedRecords(), ",")+"]') r("+mixedColumns+")")
	server.Query(t, `CREATE FUNCTION answer(query text) RETURNS text LANGUAGE plpgsql SET timezone = 'UTC' AS $$
		DECLARE result text; BEGIN EXECUTE 'SELECT json_agg(q)::text FROM (' || query || ') q' INTO result; RETURN result; END $$`)
	for line := range strings.Lines(read(t, "testdata/postgres")) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "--") {
			continue
		}
		query, theirs, _ := strings.Cut(line, " == ")
		var want []map[string]any
		answer := server.Query(t, "SELECT answer($q$"+cmp.Or(theirs, strings.TrimPrefix(query, "RisingWave "))+"$q$)")
		if err := json.Unmarshal([]byte(answer), &want); err != nil {
			t.Fatalf("%s: PostgreSQL gives %q", query, answer)
		}
		f, err := result{ctx: t.Context(), file: "x.sql", text: mixedJob(query), name: "v"}.open()
		if err == nil {
			_, err = f.Plan()
		}
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}
		j, _ := f.Plan()
		got := columnsLike(t, want[0], flatRows(t, j, dir), lists.Filter(j.OwnColumns(), func(name string) bool { return j.Types.Rows[name].IsJSON() }))
		if !reflect.DeepEqual(inOrder(got), inOrder(want)) {
			t.Errorf("%s\n gives %v\n  want %v", query, inOrder(got), inOrder(want))
		}
	}
}

// columnsLike keeps the columns that another row has, and decodes those that are JSON.
func columnsLike(t *testing.T, other map[string]any, rows []map[string]any, documents []string) (kept []map[string]any) {
	for _, row := range rows {
		columns := map[string]any{}
		for name := range other {
			value := row[name]
			if text, ok := value.(string); ok && slices.Contains(documents, name) {
				if err := json.Unmarshal([]byte(text), &value); err != nil {
					t.Errorf("%s is %q: %v", name, text, err)
				}
			}
			columns[name] = value
		}
		kept = append(kept, columns)
	}
	return kept
}

func inOrder(rows []map[string]any) (texts []string) {
	for _, row := range rows {
		text, _ := json.Marshal(row) // it was decoded
		texts = append(texts, string(text))
	}
	slices.Sort(texts)
	return texts
}
