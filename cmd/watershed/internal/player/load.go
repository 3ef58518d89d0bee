package player

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

const (
	// writeWithin is how long a client tries to complete a write. It is longer than most outages, so that few outcomes are
	// unknown.
	writeWithin = 30 * time.Second
	// restAfter is the pause after a write that was not acknowledged.
	restAfter = 50 * time.Millisecond
	// maxWrites bounds the writes of one writer, since their outcomes are kept.
	maxWrites = 1 << 20
	// maxWriters bounds the writers of one kind in one region.
	maxWriters = 64
)

// load writes to a deployment from every region.
type load struct {
	player  *Player
	wants   drill.Load
	prefix  string // begins the names of its tables and topics
	writers []*writer
	clients []*client.Client
	stream  *stream            // nil if there are no events
	stop    context.CancelFunc // ends the writing; writes in progress continue
	running sync.WaitGroup
}

// writer makes numbered writes, one after another.
type writer struct {
	number  int
	kind    string
	region  string
	write   func(ctx context.Context, n int) error
	latest  atomic.Int64 // when the last acknowledged write began, as time since the start of the drill
	ended   atomic.Bool
	lastErr atomic.Pointer[error] // why the last write was not acknowledged; nil if it was
	acks    []drill.Ack           // only the writer uses it until it has ended
}

// Kinds of writes.
const (
	valuesKind   = "values"
	countersKind = "counters"
	eventsKind   = "events"
)

// begin creates the tables and topics, and starts the writers. They write until end.
func (p *Player) begin(ctx context.Context, wants drill.Load) (*load, error) {
	l := &load{player: p, wants: wants, prefix: "drill-" + strconv.FormatInt(time.Now().UnixMilli(), 36)}
	if err := l.prepare(ctx); err != nil {
		return l, err
	}
	writing, stop := context.WithCancel(ctx)
	l.stop = stop
	each := max(min(wants.Rate/10, maxWriters), 4)
	every := time.Duration(each) * time.Second / time.Duration(wants.Rate)
	for _, region := range p.target.Place.Data() {
		c, err := client.New(p.target.from(region), client.WithPatience(writeWithin), client.WithPauses(20*time.Millisecond, 200*time.Millisecond))
		if err != nil {
			return l, err
		}
		l.clients = append(l.clients, c)
		for range each {
			for _, t := range l.tables() {
				l.add(t.kind, region, t.write(c.Table(t.name), len(l.writers)))
			}
			if l.stream != nil {
				l.add(eventsKind, region, l.stream.writer(region, len(l.writers)))
			}
		}
	}
	for _, w := range l.writers {
		l.running.Go(func() { l.run(ctx, writing, w, every) })
	}
	if wants.Events {
		return l, l.awaitFirstRows(ctx)
	}
	return l, nil
}

// prepare creates the tables and topics.
func (l *load) prepare(ctx context.Context) (err error) {
	c, err := l.player.any()
	if err != nil {
		return err
	}
	for _, t := range l.tables() {
		out, err := c.ApplyTable(ctx, l.player.drill.Name, []byte("name: "+t.name+"\n"+t.rest))
		if err != nil {
			return fmt.Errorf("make a table: %w", err)
		}
		if len(out.GetMissing()) > 0 {
			return fmt.Errorf("create the drill's table: its definition did not reach the regions %s; check that they are up, and run the drill again", strings.Join(out.GetMissing(), ", "))
		}
	}
	if l.wants.Events {
		if err := l.openStream(ctx); err != nil {
			return err
		}
	}
	if l.wants.Counters {
		regions := l.player.target.Place.Data()
		return workload.Each(len(regions), func(i int) error { return l.warm(ctx, regions[i]) })
	}
	return nil
}

// warm writes to the counters through a region's own nodes, on nearly every shard. A region that has just started refuses such
// writes until it has heard from the other regions, which would be too late once these are down.
func (l *load) warm(ctx context.Context, region string) error {
	c, err := l.player.client(region)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	for i := range 8 * l.player.target.Place.Shards {
		key := fmt.Sprintf("begin-%d", i)
		err := workload.Await(ctx, "begin to write in "+region, func() (bool, error) {
			err := c.Table(l.prefix+"-counters").Increment(ctx, key, 1)
			return err == nil, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *load) add(kind, region string, write func(context.Context, int) error) {
	w := &writer{number: len(l.writers), kind: kind, region: region, write: write}
	l.player.record(func(h *drill.History) {
		h.WritersOf(kind, region)
		if kind == eventsKind {
			h.Canary.AddWriter(w.number, region)
		}
	})
	w.latest.Store(-1)
	l.writers = append(l.writers, w)
}

// loadTable is a table that writers write to.
type loadTable struct {
	kind, name, rest string
	write            func(t *client.Table, writer int) func(context.Context, int) error
}

func (l *load) tables() (out []loadTable) {
	if l.wants.Values != "" {
		out = append(out, loadTable{valuesKind, l.prefix + "-values", "type: owned\ndurability: " + l.wants.Values + "\n", putValue})
	}
	if l.wants.Counters {
		out = append(out, loadTable{countersKind, l.prefix + "-counters", "type: counter\n", increment})
	}
	return out
}

// putValue writes each value under a new key. If a write is applied twice, the second one finds its own value.
func putValue(t *client.Table, writer int) func(context.Context, int) error {
	return func(ctx context.Context, n int) error {
		key := valueKey(writer, n)
		_, err := t.CompareAndSet(ctx, key, client.Expect{}, []byte(key))
		return err
	}
}

func valueKey(writer, n int) string { return fmt.Sprintf("%d-%d", writer, n) }

// increment counts all writes of a writer under one key.
func increment(t *client.Table, writer int) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error { return t.Increment(ctx, strconv.Itoa(writer), 1) }
}

// run makes a write in every interval until writing ends. A write that is under way then continues until ctx ends.
func (l *load) run(ctx, writing context.Context, w *writer, every time.Duration) {
	p := l.player
	defer w.ended.Store(true)
	pace := func(c workload.Call) time.Duration {
		if c.Err != nil {
			return restAfter
		}
		return every - c.Took
	}
	since := time.Duration(-1) // since when it has waited for an acknowledgement; negative if it does not wait
	for c := range workload.Calls(writing, pace, func(n int) error { return w.write(ctx, n) }) {
		began := c.Began.Sub(p.mu.started)
		if since < 0 {
			since = began
		}
		w.acks = append(w.acks, c.Ack())
		if c.Err != nil {
			w.lastErr.Store(&c.Err)
		} else {
			w.latest.Store(int64(began))
			w.lastErr.Store(nil)
			p.wrote(w, since, true)
			since = -1
		}
		if len(w.acks) == maxWrites {
			break
		}
	}
	if since >= 0 {
		p.wrote(w, since, false)
	}
}

// wrote records that a writer has waited since some time, and whether its write was acknowledged.
func (p *Player) wrote(w *writer, since time.Duration, acknowledged bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	if !p.needsOneOf(w, p.mu.stopped) {
		p.mu.history.Wait(since, now)
	}
	if acknowledged {
		p.mu.history.WritersOf(w.kind, w.region).Add(now)
	}
	if acknowledged && w.kind == eventsKind {
		p.mu.history.Canary.Acknowledged(w.number, now)
	}
}

// needsOneOf reports whether a writer has only the Kafka beside one of some nodes. The command that stops them may stop that too, and
// no other region can take its events.
func (p *Player) needsOneOf(w *writer, nodes []string) bool {
	return w.kind == eventsKind && slices.ContainsFunc(p.target.Place.Nodes(w.region), func(n string) bool { return slices.Contains(nodes, n) })
}

// after returns a function that reports whether every writer has begun a write after this call and had it acknowledged.
func (l *load) after() func() (bool, error) {
	now := int64(l.player.now())
	return func() (bool, error) {
		for _, w := range l.writers {
			if w.latest.Load() < now && !w.ended.Load() && !l.player.needsOneOf(w, l.player.withoutKafka()) {
				why := errors.New("the drill's test write has not been acknowledged yet")
				if last := w.lastErr.Load(); last != nil {
					why = *last
				}
				return false, fmt.Errorf("the drill's %s writer in region %s is still waiting for a write to be acknowledged: %w", w.kind, w.region, why)
			}
		}
		return true, nil
	}
}

// end stops new writes, and returns when all writes in progress have ended.
func (l *load) end() {
	if l.stop != nil {
		l.stop()
	}
	l.running.Wait()
}

// close ends everything.
func (l *load) close() error {
	l.end()
	if l.stream != nil {
		l.stream.close()
	}
	return errors.Join(lists.Map(l.clients, (*client.Client).Close)...)
}
