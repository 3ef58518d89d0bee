package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const monthlyCharges = `
CREATE SOURCE calls (line BIGINT, minutes BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE TABLE lines (id BIGINT PRIMARY KEY, price BIGINT) WITH (format = 'json', envelope = 'debezium');
CREATE VIEW talked AS SELECT window_start, line, sum(minutes) AS minutes FROM TUMBLE(calls, ts, INTERVAL '1' MONTH) GROUP BY window_start, line;
CREATE MATERIALIZED VIEW charges WITH (retention = 'forever') AS
SELECT t.line AS n, sum(t.minutes * l.price) AS v FROM talked t JOIN lines l ON l.id = t.line GROUP BY t.line;
CREATE SINK FROM charges WITH (kafka.topic = 'charges', kafka.form = 'upsert');`

func TestQueriesCountTheOpenMonthAfterAJoinAndTheSinkDoesNot(t *testing.T) {
	t.Parallel()
	binary(t)
	file := filepath.Join(t.TempDir(), "charges.sql")
	noError(t, os.WriteFile(file, []byte(monthlyCharges), 0o600))
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "4", "--partitions", "1", "--job", file)
	clients := newTraffic(t, d.deployment, nil).clients
	produce := func(region, topic, value string) {
		noError(t, clients[region].ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
	call := func(region string, month, minutes int) {
		produce(region, "calls", fmt.Sprintf(`{"line":1,"minutes":%d,"ts":"2025-%02d-10T00:00:00Z"}`, minutes, month))
	}
	awaitSink := func(want ...[2]int) {
		await(t, settleWithin, "the closed months in the sink", func() (bool, string) {
			got := d.numbered(east, "charges")
			return slices.Equal(got, want), fmt.Sprint(got)
		})
	}
	shows := func(region string, total int) (bool, string) {
		out := string(must(t, append([]string{"sql", "SELECT v FROM charges WHERE n = 1", "--output", "jsonl"}, d.endpoint(region)...)...))
		return strings.TrimSpace(out) == fmt.Sprintf(`{"v":%d}`, total), out
	}
	produce(east, "lines", `{"op":"c","after":{"id":1,"price":2}}`)
	call(east, 2, 1)
	call(east, 3, 10)
	call(west, 3, 100)
	awaitSink([2]int{1, 2})
	if ok, out := shows(east, 222); !ok {
		t.Errorf("the first query gives %s", out)
	}
	call(east, 4, 1000)
	call(west, 4, 10_000)
	for _, region := range []string{east, west} {
		await(t, settleWithin, "the open month in "+region, func() (bool, string) { return shows(region, 22_222) })
	}
	awaitSink([2]int{1, 2}, [2]int{1, 222})
}
