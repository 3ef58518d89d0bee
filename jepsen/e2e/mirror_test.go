package e2e

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	client "github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
)

// killsEnv names how often the mirror is killed where that differs from the default.
const killsEnv = "WATERSHED_MIRROR_KILLS"

// mirrored is a topic of east that a mirror process copies to west.
type mirrored struct {
	t          *testing.T
	east, west *client.Client
	from       string // east's broker
	config     string
	process    *child.Process
	output     *child.Tail
}

const mirroredTopic, mirroredPartitions = "rides", 3

// A mirror is killed again and again, or paused until another one is at its work, while transactions are
// written, committed or aborted. What the copy's reader brings is the origin, hash by hash, and the copy holds no record twice.
func TestAKilledMirrorCopiesEachRecordOnce(t *testing.T) {
	t.Parallel()
	b := binary(t)
	var addrs []string
	for range 2 {
		broker, err := embedded.Start(embedded.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(broker.Close)
		addrs = append(addrs, broker.Addrs()[0])
	}
	m := newMirrored(t, addrs[0], addrs[1])
	m.killed(b, 6, nil)
}

// This test is the same on real brokers, which are killed as well.
func TestAKilledMirrorCopiesEachRecordOnceOnRealKafka(t *testing.T) {
	t.Parallel()
	if os.Getenv("CI_SHORT") == "1" || !kafka.Asked() {
		t.Skipf("real Kafka is left out: it is not asked for by %s=1", kafka.FlagEnv)
	}
	if ok, reason := kafka.Available(); !ok {
		leftout.Skip(t, "real Kafka", reason)
	}
	bin := binary(t)
	var brokers []*kafka.Broker
	for _, name := range []string{east, west} {
		b, err := kafka.Start(t.Context(), kafka.Options{DataDir: filepath.Join(t.TempDir(), name)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Kill)
		brokers = append(brokers, b)
	}
	m := newMirrored(t, brokers[0].Addr(), brokers[1].Addr())
	m.killed(bin, 4, func(i int) {
		if i%2 == 1 {
			if err := brokers[i/2%2].Restart(t.Context()); err != nil { // kills it first
				t.Fatal(err)
			}
		}
	})
}

// A region's Kafka dies, and a mirror that has never reached it brings what another region's copy holds, and
// the rest when it is back.
func TestALostRegionsLogIsMirroredFromAnotherCopy(t *testing.T) {
	t.Parallel()
	bin := binary(t)
	data := t.TempDir()
	start := func(ports ...int) (*embedded.Broker, string) {
		config := embedded.Config{Ports: ports}
		if len(ports) > 0 {
			config.DataDir = data
		}
		b, err := embedded.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Close)
		return b, b.Addrs()[0]
	}
	originPort := port.For(t)
	origin, originAddr := start(originPort)
	_, southAddr := start()
	_, westAddr := start()
	m := newMirrored(t, originAddr, southAddr)
	m.start(bin)
	n := 0
	write := func() {
		producer := m.newProducer()
		defer producer.Close()
		for range 6 {
			if err := transaction(t.Context(), producer, n); err != nil {
				t.Fatal(err)
			}
			n++
		}
	}
	write()
	for i := range int32(mirroredPartitions) {
		sameLog(t, m.east, m.west, east, log.Partition{Topic: mirroredTopic, Index: i})
	}
	reached := m.reached()
	last := newMirrored(t, originAddr, westAddr)
	last.relay(t, "south", southAddr)
	origin.Close()
	last.start(bin)
	await(t, settleWithin, "the other region's copy", func() (bool, string) {
		now := last.reached()
		return now >= reached, fmt.Sprintf("%d of %d", now, reached)
	})
	start(originPort)
	write()
	for i := range int32(mirroredPartitions) {
		sameLog(t, m.east, last.west, east, log.Partition{Topic: mirroredTopic, Index: i})
	}
}

// relay has the mirror know a region that may hold copies.
func (m *mirrored) relay(t *testing.T, region, addr string) {
	t.Helper()
	text, err := os.ReadFile(m.config)
	if err == nil {
		text = fmt.Appendf(text, "relays: [{region: %s, kafka: {brokers: [%q]}}]\n", region, addr)
		err = os.WriteFile(m.config, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func dialKafka(t *testing.T, addr string) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Config{Brokers: []string{addr}}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func newMirrored(t *testing.T, from, to string) *mirrored {
	t.Helper()
	m := &mirrored{t: t, from: from, output: new(child.Tail), config: filepath.Join(t.TempDir(), "mirror.yaml")}
	text := fmt.Sprintf("deployment: e2e\nregion: %s\nkafka: {brokers: [%q]}\norigins:\n  - {region: %s, kafka: {brokers: [%q]}}\n"+
		"topics: [%s]\ninterval: 10ms\nheartbeat: 200ms\n", west, to, east, from, mirroredTopic)
	if err := os.WriteFile(m.config, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	m.east, m.west = dialKafka(t, from), dialKafka(t, to)
	if _, err := m.east.CreateTopic(t.Context(), mirroredTopic, mirroredPartitions, 1, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the mirror said:\n%s", m.output)
		}
	})
	return m
}

func (m *mirrored) start(binary string) {
	cmd := exec.Command(binary, "mirror", "--config", m.config)
	cmd.Stderr, cmd.Env = m.output, environment()
	p, err := child.Start(cmd)
	if err != nil {
		m.t.Fatal(err)
	}
	m.process = p
	m.t.Cleanup(p.Kill)
}

// killed kills the mirror some times, at random moments of its work, with also in between, and compares.
func (m *mirrored) killed(binary string, times int, also func(int)) {
	if n, err := strconv.Atoi(os.Getenv(killsEnv)); err == nil {
		times = n
	}
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	written := make(chan int, 1)
	go func() { written <- m.write(ctx) }()
	var paused *child.Process // in the middle of its work, until its successor is at it
	for i := range times {
		m.start(binary)
		reached := m.reached()
		if i%2 == 0 { // half of them die before they have done anything, half in the middle of it
			await(m.t, settleWithin, "the mirror to go on", func() (bool, string) {
				now := m.reached()
				return now > reached, fmt.Sprint("it stands at ", now)
			})
		}
		if paused != nil {
			paused.Signal(syscall.SIGCONT)
		}
		<-time.After(time.Duration(rand.IntN(300)) * time.Millisecond)
		if paused != nil {
			paused.Kill()
			paused = nil
		}
		if also != nil {
			also(i)
		}
		if i%3 == 0 {
			m.process.Signal(syscall.SIGSTOP)
			paused = m.process
			continue
		}
		m.process.Kill()
	}
	cancel()
	n := <-written
	m.start(binary)
	total := 0
	for i := range int32(mirroredPartitions) {
		total += sameLog(m.t, m.east, m.west, east, log.Partition{Topic: mirroredTopic, Index: i})
	}
	m.t.Logf("%d records in %d transactions, %d kills", total, n, times)
	if !m.process.Stop(settleWithin) || m.process.Err() != nil {
		m.t.Errorf("the mirror did not end cleanly: %v", m.process.Err())
	}
}

// reached sums up how far the copies go.
func (m *mirrored) reached() (sum int64) {
	for i := range int32(mirroredPartitions) {
		r, err := mirror.NewCopies(m.west, east).Reach(m.t.Context(), log.Partition{Topic: mirroredTopic, Index: i})
		if err == nil {
			sum += r.Next
		}
	}
	return sum
}

// newProducer returns a writer of the origin's topic, which fences the one before it.
func (m *mirrored) newProducer() *kgo.Client {
	p, err := kgo.NewClient(kgo.SeedBrokers(m.from), kgo.TransactionalID("rides"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		panic(err) // its options are wrong
	}
	return p
}

// write writes transactions, of which every third is aborted, until ctx ends, and returns how many.
func (m *mirrored) write(ctx context.Context) (n int) {
	producer := m.newProducer()
	defer func() { producer.Close() }()
	for ; ctx.Err() == nil; n++ {
		if err := transaction(context.WithoutCancel(ctx), producer, n); err != nil {
			// Its outcome is open, and the origin's log tells. The broker may have ended it and given the id a new epoch before
			// it was killed: whoever continues under the old one is fenced for good.
			m.t.Logf("transaction %d: %v", n, err)
			producer.Close()
			producer = m.newProducer()
		}
		select {
		case <-ctx.Done():
		case <-time.After(5 * time.Millisecond):
		}
	}
	return n
}

// transaction writes the nth transaction; what it returns is the first thing that went wrong.
func transaction(ctx context.Context, producer *kgo.Client, n int) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for i := range 1 + rand.IntN(200) {
		records = append(records, &kgo.Record{Topic: mirroredTopic, Partition: int32(i % mirroredPartitions),
			Value: fmt.Appendf(nil, "%d %d", n, i), Headers: []kgo.RecordHeader{{Key: "n", Value: []byte{byte(n)}}}})
	}
	err := producer.ProduceSync(ctx, records...).FirstErr()
	return cmp.Or(err, producer.EndTransaction(ctx, kgo.TransactionEndTry(n%3 != 2 && err == nil)))
}

// sameLog waits until a region's copy of another one's partition is level with it and compares them. It returns how many records
// there are.
func sameLog(t *testing.T, from, to *client.Client, region crdt.RegionID, p log.Partition) int {
	t.Helper()
	copies := mirror.NewCopies(to, region)
	// Kafka acknowledges a commit before it writes the markers, and the records count only from then on.
	await(t, settleWithin, "the origin's transactions to end", func() (bool, string) {
		ends, err := from.Ends(t.Context(), p)
		return err == nil && ends[p].Committed == ends[p].Written, fmt.Sprintf("%+v, %v", ends[p], err)
	})
	want := committed(t, from, p)
	if len(want) == 0 {
		t.Fatalf("%s is empty", p)
	}
	end := want[len(want)-1].Offset + 1
	await(t, settleWithin, "the copy", func() (bool, string) {
		r, err := copies.Reach(t.Context(), p)
		return err == nil && r.Offset >= end, fmt.Sprintf("%+v, %v", r, err)
	})
	r, err := copies.Open(hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Assign(t.Context(), log.Position{Partition: p})[0]; err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
	defer cancel()
	var h crdt.Hasher
	for n := 0; n < len(want); {
		batches, err := r.Poll(ctx, 1000)
		if err != nil {
			t.Fatalf("%s: after %d of %d records: %v", p, n, len(want), err)
		}
		for _, b := range batches {
			if b.Err != nil {
				t.Fatal(b.Err)
			}
			for i := range b.Records {
				if got := b.Records[i]; got.Hash(&h) != want[n].Hash(&h) {
					t.Fatalf("%s: the copy has %d %q, the origin %d %q", p, got.Offset, got.Value, want[n].Offset, want[n].Value)
				}
				n++
			}
		}
	}
	copied := 0
	for _, r := range committed(t, to, log.Partition{Topic: mirror.Topic(region, p.Topic), Index: p.Index}) {
		if r.Headers[len(r.Headers)-1].Key == mirror.RecordHeader {
			copied++
		}
	}
	if copied != len(want) {
		t.Errorf("%s: the copy holds %d records, the origin %d", p, copied, len(want))
	}
	return copied
}

// committed reads a partition to its end.
func committed(t *testing.T, c *client.Client, p log.Partition) (out []log.Record) {
	t.Helper()
	spans, err := c.Spans(t.Context(), p.Topic)
	if err != nil {
		t.Fatal(err)
	}
	for at := spans[p].Start; at < spans[p].End; {
		records, next, err := c.Fetch(t.Context(), p, at, 1)
		if err != nil {
			t.Fatal(err)
		}
		out, at = append(out, records...), next
	}
	return out
}

// With --mirror each region has a copy of what the other's jobs read, and what was written while they were cut
// apart once they are joined.
func TestDevWithMirrorCopiesEachRegionsTopicsToTheOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "job.yaml")
	if err := os.WriteFile(file, []byte("name: rides\nsources:\n  - topic: rides\n    format: json\n    time: {field: ts, unit: ms}\n"+
		"    key: [k]\n    aggregates: {n: count()}\nwindow: {tumbling: 1m}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	d := startDev(t, data, "--nodes", "1", "--shards", "1", "--partitions", "1", "--mirror", "--job", file)
	kafkas := map[string]*client.Client{}
	for _, region := range []string{east, west} {
		kafkas[region] = dialKafka(t, d.Regions[region].Kafka[0])
	}
	write := func(what string) {
		for region, c := range kafkas {
			p, err := client.NewProducer(c, client.ProducerConfig{}, hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			err = p.Produce(t.Context(), []log.Message{{Topic: "rides", Value: []byte(region + what)}})
			p.Close()
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	same := func(want int) {
		for _, pair := range [][2]string{{east, west}, {west, east}} {
			if n := sameLog(t, kafkas[pair[0]], kafkas[pair[1]], crdt.RegionID(pair[0]), log.Partition{Topic: "rides"}); n != want {
				t.Errorf("%d records, want %d", n, want)
			}
		}
	}
	write(" before")
	same(1)
	must(t, "dev", "cut", east, west, "--data", data)
	write(" cut off")
	must(t, "dev", "heal", east, west, "--data", data)
	same(2)
}
