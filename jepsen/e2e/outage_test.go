package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const waitingJob = `name: rides
sources:
  - {topic: rides, format: json, time: {field: ts, unit: s}, idle_after: 1h, key: [ts], aggregates: {n: count()}}
window: {tumbling: 1s}
emit: {from: owner, sinks: [{kafka: {topic: rides-rows}}]}
`

func TestSinksGoOnWithoutAHangingKafkaAndThenWithoutItsRegion(t *testing.T) {
	t.Parallel()
	job, data := writeJob(t, waitingJob), filepath.Join(t.TempDir(), "data")
	d := startDev(t, data, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", job)
	at := func(region string, args ...string) []string { return append(args, d.endpoint(region)...) }
	says := func(want string, args ...string) {
		t.Helper()
		await(t, settleWithin, want, func() (bool, string) {
			out := string(watershed(t, nil, args...).stdout)
			return strings.Contains(out, want), out
		})
	}
	write := func(region string, second int) {
		t.Helper()
		if r := watershed(t, strings.NewReader(fmt.Sprintf(`{"ts":%d}`, second)), "produce", region+"/rides", "-", "--data", data); r.status != 0 {
			t.Fatalf("produce: %s", r.stderr)
		}
	}
	rows := []string{"consume", west + "/rides-rows", "--data", data}
	sent := func(second, n int, complete bool) {
		t.Helper()
		row := regexp.MustCompile(fmt.Sprintf(`{"ts":%d},"n":%d,"revision":\d+,"complete":%t`, second, n, complete))
		await(t, settleWithin, row.String(), func() (bool, string) {
			out := must(t, rows...)
			return row.Match(out), string(out)
		})
	}
	says("emit.unreachable", at(east, "job", "apply", job)...)

	d.order("pause", east+"-kafka")
	write(west, 1)
	write(west, 2)
	says("watershed region away "+east, at(west, "explain", "rides")...)
	if out := must(t, rows...); len(out) > 0 {
		t.Fatalf("a job that waits has sent %s", out)
	}
	says(`"jobs":["rides"]`, at(east, "region", "away", east)...)
	sent(1, 1, false) // by the other region, which was not asked, and was not the owner

	d.order("resume", east+"-kafka")
	write(east, 1)
	await(t, settleWithin, "the end of the outage", func() (bool, string) {
		write(east, 2)
		out := string(must(t, at(west, "explain", "rides")...))
		return !strings.Contains(out, `"outage"`), out
	})
	sent(1, 2, true)

	says(`"unreachable":"wait"`, at(west, "job", "defaults")...)
	watershed(t, nil, at(west, "job", "defaults", "--unreachable", "partial")...).refused(t, 1, "partial=400ms")
	says(`"jobs":["rides"]`, at(east, "job", "defaults", "--unreachable", "partial=400ms")...)
	d.order("cut", east, west)
	write(west, 3)
	write(west, 4)
	sent(3, 1, false)
	says("watershed owner force --to "+east, at(east, "region", "away", west)...)
}
