package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
)

// historyJob sums orders in two stages. The verbs stand for further aggregates of each.
const historyJob = `name: totals
stages:
  shops:
    sources: [{topic: orders, format: json, time: {field: ts, unit: ms}, key: [shop], aggregates: {total: sum(amount), %s}}]
    window: {global: true}
sources: [{stage: shops, aggregates: {total: sum(total), %s}}]
`

func TestAChangedJobKeepsARemovedRegionsRecordsOrIsRefused(t *testing.T) {
	t.Parallel()
	binary(t)
	file := func(first, last string) string { return writeJob(t, fmt.Sprintf(historyJob, first, last)) }
	d := startDev(t, filepath.Join(t.TempDir(), "data"), "--nodes", "1", "--shards", "2", "--partitions", "1", "--mirror", "--job", file("", ""))
	run := func(args ...string) result { return watershed(t, nil, append(args, d.endpoint(east)...)...) }
	says := func(want string, args ...string) {
		t.Helper()
		await(t, settleWithin, want, func() (bool, string) {
			r := run(args...)
			said := string(r.stdout) + string(r.stderr)
			return r.status == 0 && strings.Contains(said, want), said
		})
	}
	total := func(want int) {
		t.Helper()
		says(fmt.Sprintf(`"total":%d,`, want), "query", "totals", "--output", "jsonl")
	}
	for region, amount := range map[string]int{east: 1, west: 1000} {
		input := filepath.Join(t.TempDir(), "in.jsonl")
		noError(t, os.WriteFile(input, fmt.Appendf(nil, `{"ts":1000,"shop":"a","amount":%d}`, amount), 0o600))
		must(t, "produce", "orders", input, "--kafka", d.Regions[region].Kafka[0])
	}
	total(1001)
	copies := mirror.NewCopies(dialKafka(t, d.Regions[east].Kafka[0]), west)
	await(t, settleWithin, "the copy", func() (bool, string) {
		span, err := copies.Span(t.Context(), log.Partition{Topic: "orders"})
		return span.End == 1, fmt.Sprint(span, err)
	})
	says("has no backup", "region", "ready")
	if _, err := copies.Try(t.Context(), "orders", 1, time.Now().Add(time.Hour)); err == nil {
		t.Error("a copy without news for an hour passes")
	}
	says("keep records of "+west+": totals", "region", "remove", west, "--force", "--yes", "--output", "table")

	says("totals-v2", "job", "apply", "--replace", file("n: max(amount)", "")) // it reads the mirror's copy
	total(1001)

	d.order("kill", west+"-to-"+east)
	_, err := kadm.NewClient(newTraffic(t, d.deployment, nil).clients[east]).DeleteTopic(t.Context(), mirror.Topic(west, "orders"))
	noError(t, err)
	says("totals-v3", "job", "apply", "--replace", file("n: max(amount)", "n: sum(n)")) // it copies the cells
	total(1001)

	refused := func(args ...string) (bool, string) {
		r := run(args...)
		return r.status == 1 && strings.Contains(string(r.stderr), "--drop-history "+west), string(r.stderr)
	}
	if ok, said := refused("job", "apply", "--replace", file("n: min(amount)", "")); !ok {
		t.Fatalf("a replay without the records of %s: %s", west, said)
	}
	says("totals-v4", "job", "replay", "totals", "--job", file("n: min(amount)", ""))
	await(t, settleWithin, "a refusal to lose the records of "+west, func() (bool, string) {
		return refused("job", "switch", "totals", "--to", "totals-v4")
	})
	total(1001)
	says("no longer count", "job", "switch", "totals", "--to", "totals-v4", "--drop-history", west)
	total(1)
	says("dropped history of region "+west, "job", "show", "totals", "--output", "table")
}
