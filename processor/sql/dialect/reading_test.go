package dialect_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/processor/sql/dialect"
)

func TestATableOfADatabaseCanBeReadFromDebezium(t *testing.T) {
	const changes = `{"op":"r","after":{"id":1,"town":"Oslo"}}
{"op":"c","after":{"id":2,"town":"Rome"}}
{"op":"u","after":{"id":1,"town":"Bern"}}
{"op":"d","before":{"id":2}}`
	for _, c := range []struct{ engine, clause, topic string }{
		{"flink", "", "db.t"},
		{"flink", "WITH ('connector' = 'jdbc', 'table-name' = 'public.shops', 'lookup.cache' = 'PARTIAL')", "db.shops"},
		{"flink", "WITH ('connector' = 'mysql-cdc', 'table-name' = 'shops_[0-9]+', 'watershed.topic' = 'shops')", "shops"},
		{"risingwave", "", "db.t"},
		{"risingwave", "FROM pg TABLE 'public.shops'", "db.shops"},
	} {
		script := dialect.Comment(c.engine) + "CREATE TABLE t (id INT PRIMARY KEY, town VARCHAR) " + c.clause + "; SELECT town FROM t"
		isWritten := c.engine == "risingwave" && c.clause == "" // by INSERT, unless it is redirected
		if _, _, err := open(script); (err == nil) != isWritten || (err != nil && !strings.Contains(err.Error(), "--redirect-sources")) {
			t.Errorf("%s: the error is %v", script, err)
		}
		script = dialect.RedirectSourcesComment("db.") + script
		dir := t.TempDir()
		files, jobs, err := open(script)
		if err := cmp.Or(err, os.WriteFile(filepath.Join(dir, c.topic+".jsonl"), []byte(changes), 0o600)); err != nil {
			t.Fatal(err)
		}
		checkTwins(t, script, files)
		if rows := rowsOf(t, dir, files[0], jobs[0]); fmt.Sprint(rows) != "[(town=Bern)]" {
			t.Error(script, rows)
		}
	}
}

func TestARecordThatLacksARequiredFieldIsInvalid(t *testing.T) {
	const records = `{"n":1,"unread":0,"r":[{"a":1}]}
{"n":2,"unread":null,"r":[null,{"a":null}]}
{"n":4,"r":[]}
{"n":8,"unread":0,"r":[{"a":1},{}]}`
	for required, want := range map[string]string{"true": "(s=3)", "false": "(s=15)"} {
		rows, leftOut := runOn(t, records, `CREATE TABLE t (n INT, unread INT, r ARRAY<ROW<a INT>>, o BIGINT METADATA FROM 'offset')
			WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'json.fail-on-missing-field' = '`+required+`'); SELECT SUM(n) AS s FROM t`)
		if rows != want {
			t.Error(required, rows, leftOut)
		}
	}
}

func TestLocalWindowsMergeTheHourThatRepeats(t *testing.T) {
	var records strings.Builder
	for i := range 6 { // in Berlin 01:40, 02:10, 02:40, 02:10, 02:40 and 03:10
		fmt.Fprintf(&records, `{"ms":%d}`+"\n", time.Date(2026, 10, 24, 23, 40+30*i, 0, 0, time.UTC).UnixMilli())
	}
	script := func(query string, minutes int) string {
		return fmt.Sprintf(`SET 'table.local-time-zone' = 'Europe/Berlin';
			CREATE TABLE t (ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3), WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
			CREATE VIEW v AS %s;
			SELECT DATE_FORMAT(window_start, 'HH:mm') AS w, COUNT(*) AS n
			FROM TABLE(TUMBLE(TABLE v, DESCRIPTOR(ts), INTERVAL '%d' MINUTE)) GROUP BY window_start, window_end`, query, minutes)
	}
	for minutes, want := range map[int]string{
		60: "(w=01:00 n=1) (w=02:00 n=4) (w=03:00 n=1)",
		10: "(w=01:40 n=1) (w=02:10 n=2) (w=02:40 n=2) (w=03:10 n=1)",
	} {
		if rows, leftOut := runOn(t, records.String(), script("SELECT ts FROM t", minutes)); rows != want {
			t.Error(minutes, rows, leftOut)
		}
	}
	joined := script("SELECT a.ts FROM t a, t b WHERE a.ms = b.ms AND a.ts BETWEEN b.ts AND b.ts + INTERVAL '1' SECOND", 60)
	if _, _, err := open(joined); !strings.Contains(fmt.Sprint(err), "the hour that repeats") {
		t.Errorf("after a join the error is %v", err)
	}
}
