package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const keylessJob = `name: all
sources:
  - topic: orders
    format: json
    time: {field: ts, unit: ms}
    aggregates:
      users: approx_distinct(who)
      median: quantile(amount, 0.5)
      large: {of: count(), where: "amount > 10"}
      busiest: topk(who, 1)
      best: topn(row(who, amount), amount, 2)
      notes: topk(note, 1)
window: {session: 10s}
allowed_lateness: 1h
emit: {from: owner, sinks: [{kafka: {topic: all-rows}}]}
`

// A session without a key is closed and sent, and a late record of the other region then joins it with the next one. Each region has
// too few notes for an overflow, and both together have enough.
func TestAJobWithoutAKeyMergesItsAggregatesOverRegions(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", writeJob(t, keylessJob))
	began := time.Now().Add(-time.Hour).UnixMilli()
	order := func(second int64, who string, amount int) string {
		return fmt.Sprintf(`{"ts":%d,"who":%q,"amount":%d}`+"\n", began+1000*second, who, amount)
	}
	notes := func(second int64, first int) (lines string) {
		for i := range 30 {
			lines += fmt.Sprintf(`{"ts":%d,"note":"%0100000d"}`+"\n", began+1000*second, first+i)
		}
		return lines
	}
	produce := func(region string, lines ...string) {
		name := filepath.Join(t.TempDir(), "lines")
		noError(t, os.WriteFile(name, []byte(strings.Join(lines, "")), 0o600))
		must(t, "produce", region+"/orders", name, "--data", d.dir)
	}
	tr := newTraffic(t, d.deployment, nil)
	expect := func(row string) {
		t.Helper()
		tr.consume(east, settleWithin, "the row "+row, func(rec *kgo.Record) (bool, string) {
			return string(rec.Key) == "{}" && strings.Contains(string(rec.Value), row), string(rec.Value)
		}, "all-rows")
		for _, region := range d.regions() {
			await(t, settleWithin, region+" to have the row "+row, func() (bool, string) {
				r := watershed(t, nil, append([]string{"query", "all", "--output", "jsonl"}, d.endpoint(region)...)...)
				return strings.Contains(string(r.stdout), row), string(r.stdout) + string(r.stderr)
			})
		}
	}
	produce(east, order(0, "ann", 5), order(1, "bob", 70), order(16, "ann", 20), notes(16, 0), order(100, "end", 0))
	produce(west, order(2, "bob", 9), order(100, "end", 0))
	expect(`"key":{},"users":2,"median":9,"large":1,"busiest":[["bob",2]],"best":[["bob",70],["bob",9]],"notes":null`)
	produce(west, order(9, "cy", 20))
	expect(`"key":{},"users":3,"median":20,"large":3,"busiest":[["ann",2]],"best":[["bob",70],["cy",20]]`)
	d.kill(west, 0)
	d.restart(west, 0)
	expect(`"best":[["bob",70],["cy",20]]`)

	produce(west, notes(17, 30))
	for _, region := range d.regions() {
		await(t, settleWithin, region+" to withhold the row that has overflowed", func() (bool, string) {
			said := string(watershed(t, nil, append([]string{"query", "all"}, d.endpoint(region)...)...).stderr)
			return strings.Contains(said, "withholds rows"), said
		})
	}
}
