package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	chainWriter = `name: paid
sources: [{topic: orders, format: json, time: $timestamp, where: amount > 0}]
select: {shop: shop, amount: amount}
emit: {from: every-region, sinks: [{kafka: {topic: paid, form: append, corrections: append}}]}
`
	chainReader = `name: %s
sources: [{topic: paid, format: json, time: $timestamp, key: [shop], aggregates: {total: sum(amount)}}]
window: {global: true}
`
)

// The reader "early" is applied before the writer, and takes each row in its home region. "late" comes after it, and deduplicates.
// Each order has its own digit in the total, so a row that is missed can't hide one that counts twice.
func TestChainedJobsCountEachRowOnceThroughTheLossOfItsHomeRegion(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "2", "--partitions", "1", "--witness", "witness")
	clients := newTraffic(t, d.deployment, nil, "orders", "paid").clients
	order := func(region string, amount int) {
		r := &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"shop":"a","amount":%d}`, amount)}
		noError(t, clients[region].ProduceSync(t.Context(), r).FirstErr())
	}
	says := func(region, want string, args ...string) (said string) {
		t.Helper()
		await(t, settleWithin, fmt.Sprintf("%v in %s to say %s", args, region, want), func() (bool, string) {
			r := watershed(t, nil, append(args, d.endpoint(region)...)...)
			said = string(r.stdout) + string(r.stderr)
			return r.status == 0 && strings.Contains(said, want), said
		})
		return said
	}
	total := func(region, job string, want int) {
		t.Helper()
		says(region, fmt.Sprintf(`"total":%d,`, want), "query", job, "--consistency", "local", "--output", "jsonl")
	}
	reader := func(name string) string { return writeJob(t, fmt.Sprintf(chainReader, name)) }

	d.apply(east, reader("early"), writeJob(t, chainWriter), reader("late"))
	order(east, 1)
	order(west, -5)
	order(west, 10)
	for _, region := range d.regions() {
		total(region, "early", 11)
		says(region, `"total":11,"revision":4,`, "query", "late", "--output", "jsonl") // it has read both records of both rows
	}
	says(east, "watershed job replay early", "job", "show", "early", "--output", "table")

	// A row's home region is lost before any reader has taken the row there.
	for _, job := range []string{"early", "late"} {
		d.until(east, "job", "pause", job)
		says(west, "paused", "job", "show", job, "--output", "table")
	}
	order(west, 100)
	says(east, `"amount":100`, "query", "paid", "--consistency", "local", "--output", "jsonl")
	d.killAll(west)
	d.until(east, "job", "resume", "early")
	d.until(east, "job", "resume", "late")
	order(east, 1000)
	total(east, "late", 1111)
	total(east, "early", 1011)

	lost := says(east, "job early misses any rows of job paid", "region", "remove", west, "--force", "--yes", "--output", "table")
	if strings.Contains(lost, "job late misses") || !strings.Contains(lost, "--drop-history "+west) {
		t.Errorf("region remove should name only the job early, with its remedy: %s", lost)
	}
	d.until(east, "job", "replay", "early", "--job", reader("early"))
	d.until(east, "job", "switch", "early", "--to", "early-v2", "--drop-history", west)
	d.apply(east, reader("new"))
	order(east, 10000)
	for _, job := range []string{"early", "late", "new"} {
		total(east, job, 11111)
	}
}
