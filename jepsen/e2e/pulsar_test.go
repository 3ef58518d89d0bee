package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/oracle"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
)

// pulsarKillsEnv says how many processes are killed; every tenth is the broker. By default it is two nodes and the broker.
const pulsarKillsEnv = "WATERSHED_PULSAR_KILLS"

// pulsarOf returns a namespace as `dev --pulsar` takes it.
func pulsarOf(b *realpulsar.Broker, namespace string) string {
	return b.URL() + "/" + namespace + "," + b.AdminURL()
}

func TestThePulsarPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	b := realpulsar.Shared(t)
	r := openPage(t, "guides/pulsar.md", "rides.yaml")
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

// A job reads from Pulsar and writes to it while events come, late ones too. At random moments a node or the broker is killed with
// SIGKILL. The last version of each row is the oracle's. It does not run beside the tests that share its broker.
func TestPulsarsRowsAreTheOraclesThroughKills(t *testing.T) {
	b := realpulsar.Shared(t)
	seed, _ := strconv.ParseUint(os.Getenv(sinkSeedEnv), 10, 64)
	random, namespace := rand.New(rand.NewPCG(seed, 1)), b.Namespace(t)
	b.Do(t, "PUT", "persistent/"+namespace+"/rows/partitions", "2")
	file := strings.Replace(killsJob, "SINKS", "{pulsar: {target: bus, topic: rows}}", 1)
	file = strings.Replace(file, "max_future: none", "max_future: none\n    idle_after: 1h", 1)
	d := startDev(t, t.TempDir(), "--regions", east, "--nodes", "3", "--shards", "2", "--partitions", fmt.Sprint(killsPartitions), "--job", writeJob(t, file),
		"--pulsar", east+"="+pulsarOf(b, namespace), "--target", "pulsar:bus="+secretOf(t, b.URL()+"/"+namespace))
	flow := newPulsarFlow(t, b, namespace, seed)
	kills, err := strconv.Atoi(os.Getenv(pulsarKillsEnv))
	if err != nil {
		kills = 3
	}
	for i := range kills {
		flow.goesOn()
		pause(t.Context(), time.Duration(random.Int64N(int64(500*time.Millisecond))))
		if i%10 == 1 {
			t.Logf("kill %d of %d: the broker", i+1, kills)
			noError(t, b.Restart())
			continue
		}
		node := random.IntN(3)
		t.Logf("kill %d of %d: node %d", i+1, kills, node+1)
		d.kill(east, node)
		d.restart(east, node)
	}
	flow.goesOn()
	sink := &killedSink{repeats: true, read: func() (rows []sinkRow) {
		for _, m := range b.Messages(t, namespace+"/rows") {
			rows = append(rows, rowsOfLines(t, m.Payload())...)
		}
		return rows
	}}
	sink.check(t, "pulsar", flow.end(file))
}

// newPulsarFlow is newFlow for Pulsar. A producer may repeat events when the broker is killed, so the oracle gets what the topic holds.
func newPulsarFlow(t *testing.T, b *realpulsar.Broker, namespace string, seed uint64) *eventFlow {
	f := &eventFlow{t: t, random: rand.New(rand.NewPCG(seed, 2)), now: time.Date(2026, 1, 1, 23, 59, 50, 0, time.UTC).UnixMilli()}
	name := func(p int) string { return fmt.Sprint(namespace, "/events-partition-", p) }
	var producers []pulsar.Producer
	for p := range killsPartitions {
		producer, err := b.Client(t).CreateProducer(pulsar.ProducerOptions{Topic: name(p), SendTimeout: -1, BackOffPolicyFunc: realpulsar.Eager})
		noError(t, err)
		t.Cleanup(producer.Close)
		producers = append(producers, producer)
	}
	f.write = func(ctx context.Context, events []*kgo.Record) {
		var sent sync.WaitGroup
		for _, e := range events {
			sent.Add(1)
			producers[e.Partition].SendAsync(ctx, &pulsar.ProducerMessage{Payload: e.Value}, func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, _ error) {
				sent.Done()
			})
		}
		done := make(chan struct{})
		go func() { sent.Wait(); close(done) }()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	rows, err := b.Client(t).Subscribe(pulsar.ConsumerOptions{Topic: namespace + "/rows", SubscriptionName: "progress", BackOffPolicyFunc: realpulsar.Eager})
	noError(t, err)
	var reading, producing sync.WaitGroup
	reading.Go(func() {
		for m, err := rows.Receive(t.Context()); err == nil; m, err = rows.Receive(t.Context()) {
			_ = rows.Ack(m) // a repeat only shortens a wait
			f.mu.Lock()
			f.rows = append(f.rows, sinkRow{})
			f.mu.Unlock()
		}
	})
	going, stop := context.WithCancel(t.Context())
	producing.Go(func() {
		for ; going.Err() == nil; pause(going, 50*time.Millisecond) {
			f.write(t.Context(), f.some())
		}
	})
	t.Cleanup(func() { stop(); producing.Wait(); reading.Wait(); rows.Close() })
	f.stop = func() {
		stop()
		producing.Wait()
		for p := range killsPartitions {
			log := oracle.Partition{Region: east, Topic: "events", Number: p}
			for i, m := range b.Messages(t, name(p)) {
				log.Records = append(log.Records, oracle.Record{Offset: int64(i), Value: m.Payload(), LogTime: oracle.NoLogTime})
			}
			f.logs = append(f.logs, log)
		}
	}
	return f
}
