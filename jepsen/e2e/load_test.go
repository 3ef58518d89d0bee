package e2e

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// load is what goes on while an operator follows a page: events in the regions' Kafkas, and writes to a table that count once they are
// confirmed by another region.
type load struct {
	t       testing.TB
	cancel  context.CancelFunc
	running sync.WaitGroup
	writes  *client.Client

	mu     sync.Mutex
	kafkas map[string]*kgo.Client
	sent   int      // events
	taken  []string // keys whose writes were acknowledged
}

const loadEvery = 20 * time.Millisecond

// newLoad makes the tables and the job where endpoints lead, and begins. kafkas have the topic events; without any it only writes.
func newLoad(t testing.TB, kafkas map[string]*kgo.Client, endpoints ...string) *load {
	t.Helper()
	for _, file := range [][]string{
		{"job", "apply", writeJob(t, eventJob)}, {"table", "apply", writeTable(t, "seats", "type: owned\ndurability: quorum\n")},
	} {
		must(t, append(file, "--endpoint", endpoints[0], "--timeout", "60s")...)
	}
	b := &load{t: t, kafkas: kafkas}
	var err error
	b.writes, err = client.New(endpoints)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.running.Go(func() { b.produce(ctx) })
	b.running.Go(func() { b.write(ctx) })
	t.Cleanup(func() {
		b.end()
		_ = b.writes.Close()
	})
	return b
}

func (b *load) produce(ctx context.Context) {
	for ctx.Err() == nil {
		b.mu.Lock()
		for region, cl := range b.kafkas {
			if err := cl.ProduceSync(context.Background(), &kgo.Record{Topic: "events", Value: []byte(`{"ts":1,"who":"a"}`)}).FirstErr(); err != nil {
				b.t.Errorf("produce in %s: %v", region, err)
			}
			b.sent++
		}
		b.mu.Unlock()
		pause(ctx, loadEvery)
	}
}

func (b *load) write(ctx context.Context) {
	seats := b.writes.Table("seats")
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprintf("seat-%06d", i)
		if _, err := seats.Put(ctx, key, []byte("taken")); err == nil {
			b.mu.Lock()
			b.taken = append(b.taken, key)
			b.mu.Unlock()
		}
		pause(ctx, loadEvery)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// send has another region's Kafka get events, or none any more with nil.
func (b *load) send(region string, cl *kgo.Client) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if cl == nil {
		delete(b.kafkas, region)
	} else {
		b.kafkas[region] = cl
	}
}

// acknowledged returns how many writes were.
func (b *load) acknowledged() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.taken)
}

// goesOn waits until writes are acknowledged again.
func (b *load) goesOn() {
	b.t.Helper()
	before := b.acknowledged()
	await(b.t, settleWithin, "writes to be acknowledged", func() (bool, string) { return b.acknowledged() > before, "none is" })
}

// only has no more than the first n writes count, since a page says that the others are lost. No region runs meanwhile.
func (b *load) only(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.taken = b.taken[:n]
}

func (b *load) end() {
	b.cancel()
	b.running.Wait()
}

// whole ends it, and sees that regions hold every event and every write that was acknowledged.
func (b *load) whole(endpoints ...string) {
	b.t.Helper()
	b.end()
	for _, at := range endpoints {
		if b.sent > 0 {
			awaitRows(b.t, counted("a", b.sent), "--key", "who=a", "--consistency", "local", "--endpoint", at)
		}
	}
	cl, err := client.New(endpoints)
	if err != nil {
		b.t.Fatal(err)
	}
	defer cl.Close()
	there := map[string]bool{}
	ctx, cancel := context.WithTimeout(context.Background(), settleWithin)
	defer cancel()
	if err := cl.Table("seats").Scan(ctx, "", 0, func(v *watershedv1.TableValue) error {
		there[v.GetKey().GetText()] = true
		return nil
	}); err != nil {
		b.t.Fatal(err)
	}
	lost := 0
	for _, key := range b.taken {
		if !there[key] {
			lost++
		}
	}
	b.t.Logf("%d events, %d writes", b.sent, len(b.taken))
	if lost > 0 || len(b.taken) == 0 {
		b.t.Errorf("%d of %d acknowledged writes are lost", lost, len(b.taken))
	}
}
