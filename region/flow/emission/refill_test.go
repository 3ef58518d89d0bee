package emission

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	cacheSink = "{valkey: {target: c, keep: windows}}"
	cached    = "valkey c/counts/windows" // its outlet
)

// cache is a volatile sink of current rows, and its own outlet.
type cache struct {
	mu sync.Mutex
	cacheData
	lost bool // since it was opened
}

type cacheData struct {
	rows   map[string]bool // by key and window end
	cursor string
}

func (c *cache) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost = false
	return c, nil
}

func (c *cache) Cursors(context.Context) ([]string, error) { return []string{c.save().cursor}, nil }

func (c *cache) change(do func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lost {
		return errors.New("lost")
	}
	do()
	return nil
}

func (c *cache) Write(_ context.Context, rows []rows.Row) error {
	return c.change(func() {
		for _, r := range rows {
			c.rows[r.KeyValues[0].Text()+strconv.FormatInt(r.End, 10)] = !r.Hidden
		}
	})
}

func (c *cache) Commit(_ context.Context, cursor string) error {
	return c.change(func() { c.cursor = cursor })
}

func (c *cache) Close() {}

func (c *cache) save() cacheData {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cacheData{maps.Clone(c.rows), c.cursor}
}

func (c *cache) restore(d cacheData) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cacheData, c.lost = cacheData{maps.Clone(d.rows), d.cursor}, true
}

func (c *cache) shows() string {
	rows := c.save().rows
	maps.DeleteFunc(rows, func(_ string, stands bool) bool { return !stands })
	return strings.Join(slices.Sorted(maps.Keys(rows)), " ")
}

// cachedShard is a shard with such a sink, whose leader can change.
type cachedShard struct {
	*running
	*cache
	metrics *Metrics
}

func newCachedShard(t *testing.T, file string) *cachedShard {
	s := &cachedShard{&running{machine: newMachineOf(t, withSinks(file, cacheSink))}, &cache{}, NewMetrics(nil)}
	s.cache.rows = map[string]bool{}
	return s
}

func (s *cachedShard) lead(probe time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	e := New(Config{Replica: s.machine, Sinks: s.cache, Metrics: s.metrics})
	e.probe = probe
	var wg sync.WaitGroup
	wg.Go(func() { e.Run(ctx, nil) })
	stop = func() { cancel(); wg.Wait() }
	s.t.Cleanup(stop)
	return stop
}

func (s *cachedShard) awaitRows(end int64, rows string) {
	s.t.Helper()
	await(s.t, "the sink shows "+rows, func() bool { return s.shows() == rows })
	s.awaitSent(cached, end)
}

func (s *cachedShard) wantRefills(n float64) {
	s.t.Helper()
	var m dto.Metric
	if err := s.metrics.bySink.refills.WithLabelValues("counts", cached).Write(&m); err != nil || m.GetCounter().GetValue() != n {
		s.t.Errorf("there were %v refills (%v), want %v", m.GetCounter().GetValue(), err, n)
	}
}

func TestAnIdleSinkThatIsEmptiedIsFilledAgain(t *testing.T) {
	s := newCachedShard(t, file)
	empty := s.save()
	s.lead(10 * time.Millisecond)
	s.window(10)
	s.window(20)
	s.awaitRows(20, "x10 x20")
	s.restore(empty)
	s.awaitRows(20, "x10 x20")
	s.wantRefills(1)
}

// The copy has a row that was retracted since, and lacks a window.
func TestANewLeaderFillsASinkThatWentBackToAnOldCopy(t *testing.T) {
	s := newCachedShard(t, file+"allowed_lateness: 100ms\n")
	stop := s.lead(time.Hour)
	s.window(10)
	s.awaitRows(10, "x10")
	old := s.save()
	s.advance("a", "x", 5, 15)
	s.window(20)
	s.awaitRows(20, "x20")
	stop()
	s.restore(old)
	s.lead(time.Hour)
	s.awaitRows(20, "x20")
	s.wantRefills(1)
}

func TestWindowsWithoutRowsDoNotLookLikeALoss(t *testing.T) {
	s := newCachedShard(t, file)
	stop := s.lead(time.Hour)
	s.window(10)
	s.awaitRows(10, "x10")
	s.advance("a", "x", 95, 25)
	s.advance("b", "x", 95, 25)
	s.awaitRows(20, "x10")
	stop()
	s.lead(time.Hour)
	s.window(30)
	s.awaitRows(30, "x10 x30")
	s.wantRefills(0)
}

// The region may have owned the shard before, and the sink may have lost what another one has sent since.
func TestACursorOfAnEarlierEpochVouchesForNothing(t *testing.T) {
	s := newCachedShard(t, file)
	stop := s.lead(time.Hour)
	s.window(10)
	s.awaitRows(10, "x10")
	stop()
	st := s.State()
	c, err := parseCursor(s.save().cursor)
	g := st.Generation(s.id).For(cached)
	if err != nil || mayLack(st, g, []string{c.String()}) {
		t.Fatalf("the cursor %v (%v) is not trusted", c, err)
	}
	c.Epoch--
	if !mayLack(st, g, []string{c.String()}) {
		t.Error("the cursor of an earlier epoch is trusted")
	}
}

// The sink may have gone back to rows that have vanished since.
func TestTheRefillOfALaterStageEndsWithASweep(t *testing.T) {
	b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
	b.runner.volatile = true
	b.record("x", 5, 15)
	b.wantSent("10 1 1")
	old := b.cursor
	b.record("x", 5, 15)
	b.wantSent("10 1 gone", "10 2 1")
	b.cursor = old
	b.runner.outlet.Close()
	st := b.State()
	if err := b.runner.claim(t.Context(), st, b.runner.in(st)); err != nil {
		t.Fatal(err)
	}
	if got := b.send(); len(got) != 2 || got[0] != "10 2 1" || !strings.HasPrefix(got[1], "sweep") {
		t.Errorf("the refill is %q", got)
	}
}
