package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
)

const salesJob = `name: sales
sources: [{topic: orders, format: json, time: {field: ts, unit: ms}, where: "%s", key: [shop], aggregates: {total: sum(amount)}}]
window: {tumbling: 1m}
retention: 1h
`

// The usual change of a job, in a region that does not own the registry, and by two people at once.
func TestApplyWithReplaceCorrectsARunningJobInEveryRegion(t *testing.T) {
	t.Parallel()
	dir, input := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "in.jsonl")
	noError(t, os.WriteFile(input, []byte(`{"ts":1000,"shop":"a","amount":100}
{"ts":2000,"shop":"a","amount":50}
{"ts":3000,"shop":"b","amount":7}
{"ts":600000,"shop":"c","amount":1}
`), 0o600))
	d := startDev(t, dir, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", writeJob(t, fmt.Sprintf(salesJob, "amount > 0")))
	totals := func(want string) {
		t.Helper()
		for _, region := range d.regions() {
			await(t, settleWithin, "the closed rows in "+region, func() (bool, string) {
				r := watershed(t, nil, append([]string{"query", "sales", "--closed", "--output", "csv"}, d.endpoint(region)...)...)
				var got []string
				for line := range strings.Lines(string(r.stdout)) {
					got = append(got, strings.Join(strings.Split(line, ",")[2:4], "="))
				}
				return strings.Join(got, " ") == "shop=total "+want, string(r.stdout) + string(r.stderr)
			})
		}
	}
	for _, region := range d.regions() {
		must(t, "produce", "orders", input, "--kafka", d.Regions[region].Kafka[0])
	}
	totals("a=300 b=14")

	apply := append([]string{"job", "apply", writeJob(t, fmt.Sprintf(salesJob, "amount >= 100")), "--output", "table"}, d.endpoint(west)...)
	watershed(t, nil, apply...).refused(t, 1, "sources[0].where changed", "--replace")
	if out := string(must(t, append(apply, "--dry-run")...)); !strings.Contains(out, "as sales-v2: about 4 records") {
		t.Errorf("the dry run says: %s", out)
	}
	apply = append(apply[:len(apply):len(apply)], "--replace", "--at", "earliest")
	var printed string
	for _, r := range lists.Concurrently([]int{1, 2}, func(int) result { return watershed(t, nil, apply...) }) {
		if printed += string(r.stdout); r.status != 0 {
			t.Fatalf("status %d: %s", r.status, r.stderr)
		}
	}
	if !strings.Contains(printed, "1 changed, 1 missing") || !strings.Contains(printed, "replaced by sales-v2") {
		t.Errorf("the commands print: %s", printed)
	}
	totals("a=200")
	if out := string(must(t, apply...)); !strings.Contains(out, "unchanged") {
		t.Errorf("once more: %s", out)
	}
	if shown := string(must(t, append([]string{"job", "show", "sales"}, d.endpoint(east)...)...)); strings.Contains(shown, "sales-v3") {
		t.Errorf("there is a third generation: %s", shown)
	}
}

// The topic is one of upserts by default: the file does not say so.
func TestAReplayTakesTheFileThatReplaceTakes(t *testing.T) {
	t.Parallel()
	binary(t)
	view := func(more string) string {
		file := filepath.Join(t.TempDir(), "sales.sql")
		noError(t, os.WriteFile(file, fmt.Appendf(nil, `CREATE SOURCE orders (shop TEXT, tip BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE MATERIALIZED VIEW sales AS SELECT window_start, shop, count(*) AS n%s FROM TUMBLE(orders, ts, INTERVAL '4' SECOND) GROUP BY window_start, shop;
CREATE SINK FROM sales WITH (kafka.topic = 'sales');`, more), 0o600))
		return file
	}
	d := startDev(t, t.TempDir(), "--regions", east, "--nodes", "1", "--shards", "1", "--partitions", "1", "--job", view(""))
	changed := view(", sum(tip) AS tips")
	must(t, append([]string{"job", "replay", "sales", "--job", changed}, d.endpoint(east)...)...)
	if got := string(must(t, append([]string{"job", "apply", changed, "--dry-run", "--output", "jsonl"}, d.endpoint(east)...)...)); !strings.Contains(got, `"replay_runs":true`) {
		t.Errorf("--replace would not continue that replay: %s", got)
	}
}
