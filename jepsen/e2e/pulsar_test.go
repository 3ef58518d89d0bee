package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
)

// pulsarOf returns a namespace as `dev --pulsar` takes it.
func pulsarOf(b *realpulsar.Broker, namespace string) string {
	return b.URL() + "/" + namespace + "," + b.AdminURL()
}

func TestThePulsarPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	b := realpulsar.Shared(t)
	r := openPage(t, "guides/pulsar.md", "rides.sql")
	var exports, last string
	for line := range strings.Lines(strings.NewReplacer("pulsar://HOST:6650", b.URL(), "http://HOST:8080", b.AdminURL()).Replace(shellBlock.FindStringSubmatch(r.page)[1])) {
		switch {
		case strings.HasPrefix(line, "export "):
			exports += line
		case strings.HasPrefix(line, "watershed dev --data ./try"):
			devIn(t, r.dir, exports, strings.Fields(line)[4:]...)
		default:
			shell(t, r.dir, r.env, line)
			last = line
		}
	}
	await(t, settleWithin, "the row of the second minute", func() (bool, string) {
		said := shell(t, r.dir, r.env, last)
		return strings.Contains(said, `"window_end":"2026-06-01T08:02:00Z","key":{"area":"dr5"},"rides":52,`), said
	})
}

const mixedJob = `name: mixed
sources:
  - {topic: events, format: json, time: {field: ts, unit: ms}, max_future: none, idle_after: 1s, key: [k], aggregates: {n: count()}}
window: {tumbling: 1h}
retention: 1d
`

// One region has Kafka and the other Pulsar. Each loses its node in turn, and the other reads on from its copy.
func TestRegionsOnKafkaAndPulsarContinueEachOthersSources(t *testing.T) {
	t.Parallel()
	b, dir := realpulsar.Shared(t), t.TempDir()
	d := startDev(t, dir, "--regions", east+","+west, "--nodes", "1", "--shards", "1", "--partitions", "1", "--mirror",
		"--pulsar", west+"="+pulsarOf(b, b.Namespace(t)), "--job", writeJob(t, mixedJob))
	produce := func(region string, n int, minute int64) {
		file := filepath.Join(t.TempDir(), "events.jsonl")
		noError(t, os.WriteFile(file, []byte(strings.Repeat(fmt.Sprintf("{\"ts\":%d,\"k\":\"k\"}\n", 1767225600000+minute*60_000), n)), 0o600))
		must(t, "produce", region+"/events", file, "--data", dir)
	}
	awaitRow := func(region, want string, flags ...string) {
		t.Helper()
		await(t, settleWithin, want+" in "+region, func() (bool, string) {
			r := watershed(t, nil, append(append([]string{"query", "mixed", "--output", "jsonl"}, flags...), d.endpoint(region)...)...)
			return strings.Contains(string(r.stdout), want), string(r.stdout) + string(r.stderr)
		})
	}
	n := 0
	for _, turn := range [][2]string{{west, east}, {east, west}} {
		lost, left := turn[0], turn[1]
		produce(lost, 10, 0)
		produce(left, 10, 0)
		awaitRow(left, fmt.Sprintf(`"n":%d,`, n+20))
		d.killAll(lost)
		produce(lost, 7, 0)
		n += 27
		awaitRow(left, fmt.Sprintf(`"n":%d,`, n))
		d.restartAll(lost)
		awaitRow(lost, fmt.Sprintf(`"n":%d,`, n))
	}
	produce(east, 1, 120) // the window closes only if Pulsar proves its source idle
	awaitRow(west, fmt.Sprintf(`"n":%d,`, n), "--closed")

	for _, needsKafka := range []string{"emit: {sinks: [{kafka: {topic: rows}}]}", "side_outputs: {late: {topic: late}}"} {
		r := watershed(t, nil, append([]string{"job", "apply", writeJob(t, strings.Replace(mixedJob, "mixed", "other", 1)+needsKafka)}, d.endpoint(west)...)...)
		if r.status == 0 || !strings.Contains(string(r.stderr), "needs Kafka, and the log of "+west+" is Pulsar") {
			t.Errorf("a job with %s gets status %d: %s", needsKafka, r.status, r.stderr)
		}
	}
	other := writeJob(t, strings.Replace(mixedJob, "mixed", "other", 1)+"side_outputs: {late: {topic: late}}")
	await(t, settleWithin, "the region with Kafka to take the job, and the other to warn", func() (bool, string) {
		applied := watershed(t, nil, append([]string{"job", "apply", other}, d.endpoint(east)...)...)
		r := watershed(t, nil, append([]string{"job", "show", "other"}, d.endpoint(west)...)...)
		said := string(applied.stderr) + string(r.stdout) + string(r.stderr)
		return strings.Contains(said, "side_outputs.late needs Kafka, and the log of "+west+" is Pulsar"), said
	})
}

func TestAPulsarRegionKeepsSkippedRecords(t *testing.T) {
	t.Parallel()
	b, dir := realpulsar.Shared(t), t.TempDir()
	startDev(t, dir, "--regions", west, "--nodes", "1", "--shards", "1", "--partitions", "1",
		"--pulsar", west+"="+pulsarOf(b, b.Namespace(t)), "--job", writeJob(t, mixedJob))
	file := filepath.Join(t.TempDir(), "events.jsonl")
	noError(t, os.WriteFile(file, []byte(`{"ts":1767225600000,"k":"good"}`+"\n"+`{"ts":1,"k":"late"}`+"\n"+`{"k":"untimed"}`+"\n"), 0o600))
	must(t, "produce", "events", file, "--data", dir)
	await(t, settleWithin, "the dead letters", func() (bool, string) {
		r := watershed(t, nil, "consume", "watershed-rejected", "--headers", "--data", dir)
		said := string(r.stdout)
		return strings.Contains(said, "late: ") && strings.Contains(said, "untimed") && !strings.Contains(said, "good"), said + string(r.stderr)
	})
}
