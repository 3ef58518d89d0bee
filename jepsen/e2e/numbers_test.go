package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const ratiosJob = `CREATE SOURCE parts (n BIGINT, due TIMESTAMP(6)) WITH (format = 'avro', schema = 'part.avsc');
CREATE MATERIALIZED VIEW ratios AS SELECT due, 10 / sum(n) AS ratio FROM parts GROUP BY due`

const partSchema = `{"type":"record","name":"Part","fields":[{"name":"n","type":"long"},
	{"name":"due","type":{"type":"long","logicalType":"timestamp-micros"}}]}`

func TestALiveJobKeepsMicrosecondsAndReportsADivisionByZeroWhileItLasts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	schema := file("part.avsc", partSchema)
	d := startDev(t, filepath.Join(dir, "data"), "--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", file("job.sql", ratiosJob))
	ask := func(args ...string) string {
		r := watershed(t, nil, append(args, d.endpoint(east)...)...)
		return string(r.stdout) + string(r.stderr)
	}
	after := func(records string, warns bool, isRight func(answer string) bool) {
		t.Helper()
		must(t, "produce", "parts", file("parts.jsonl", records), "--schema", schema, "--kafka", d.Regions[east].Kafka[0])
		await(t, settleWithin, "the rows, and what job show says of them", func() (bool, string) {
			got := ask("sql", "--output", "csv", `SELECT to_char(due, 'SS.US') AS s, ratio FROM ratios
				WHERE due BETWEEN '2026-03-01' AND '2026-03-01 00:00:00.0005' ORDER BY due`)
			shown := ask("job", "show", "ratios")
			return isRight(got) && strings.Contains(shown, "by zero") == warns, got + shown
		})
	}
	after(`{"n":0,"due":"2026-03-01T00:00:00.0001Z"}
{"n":4,"due":"2026-03-01T00:00:00Z"}
{"n":1,"due":"2026-03-01T00:00:00.0009Z"}`, true, func(answer string) bool { return strings.Contains(answer, "job ratios withholds rows") })
	after(`{"n":5,"due":"2026-03-01T00:00:00.0001Z"}`, false, func(answer string) bool { return answer == "s,ratio\n00.000000,2.5\n00.000100,2\n" })
}
