package read

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// gather is the minimum time that a shard's changes accumulate before watchers hear of them.
	gather = 10 * time.Millisecond
	// perMessage and perRow are the time that a node allows itself for sending to one watcher, a few times what it takes a
	// processor. If thousands of watchers were served at once, they would delay every write that arrives meanwhile.
	perMessage = 100 * time.Microsecond
	perRow     = 10 * time.Microsecond
	// turn is how long a broadcast may send before other broadcasts get their turn. atOnce is how much unused time a node may catch up
	// on, so that a late timer costs nothing.
	turn   = time.Millisecond
	atOnce = 2 * time.Millisecond
	// maxDirtyBytes bounds the changed keys that wait to be read. If there are more, all watchers read all rows.
	maxDirtyBytes = 8 << 20
	// entryBytes is about what a map takes for a changed key or a sent row, besides the key.
	entryBytes = 64
)

// broadcasts hold the broadcasts of this node's replicas. Each change is read once, however many watch it.
type broadcasts struct {
	mu sync.Mutex
	of map[broadcastKey]*broadcast
	// pace spreads the sending to watchers over time. Broadcasts get turns in the order in which they ask, so one with thousands of
	// watchers delays another by one turn only.
	pace pace.Bucket
}

type broadcastKey struct {
	replica    *replica.Replica
	generation crdt.GenerationID
	stage      int
	name       string // tells apart the stages with plan.Groups of one join
}

// join registers w for changes until leave is called.
func (fs *broadcasts) join(s *Server, w *watch) (leave func()) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	k := broadcastKey{w.replica, w.segment.generation, w.segment.stage, w.segment.spec.Name}
	f := fs.of[k]
	if f == nil {
		f = newBroadcast(s, w, k.replica, func(st *shard.State, g *shard.StageView, omitPoints bool) *watershedv1.ShardState {
			return s.watchedState(k.replica, st, g, omitPoints)
		})
		if fs.of == nil {
			fs.of = map[broadcastKey]*broadcast{}
		}
		fs.of[k] = f
		deaf := f.listen()
		f.stop = clock.Beside(context.Background(), func(ctx context.Context) {
			defer f.forgetKeys()
			defer deaf()
			defer clock.Beside(ctx, func(ctx context.Context) {
				for range clock.Rounds(ctx, flush.WatchEvery) {
					s.demandWatch(ctx, k.replica.Shard(), &segment{generation: k.generation, stage: k.stage})
				}
			})()
			f.run(ctx)
		})
	}
	f.add(w)
	w.broadcast = f
	return func() {
		fs.mu.Lock()
		last := f.remove(w)
		if last {
			delete(fs.of, k)
		}
		fs.mu.Unlock()
		if last {
			f.stop()
		}
	}
}

// followed is what a broadcast needs of a replica.
type followed interface {
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Observe(func(shard.Change)) (stop func())
	BetweenCommands(do func())
}

// describer returns what an answer says of the state that its rows reflect.
type describer func(st *shard.State, g *shard.StageView, omitPoints bool) *watershedv1.ShardState

// broadcast reads the changes of one stage of a generation on one replica, and passes them to its watchers. It runs in one goroutine.
type broadcast struct {
	replica    followed
	describe   describer
	generation crdt.GenerationID
	stage      int
	window     keyspace.Window
	spec       *plan.Stage
	slots      plan.Keys
	wake       chan struct{} // holds one value
	taken      chan struct{} // holds one value; a watcher has taken its queue, has sent it, or has left
	stop       func()        // ends the goroutine, and waits for it
	pace       *pace.Bucket  // shared by all broadcasts
	queued     share         // for the rows that it tells, and mu.keyBytes

	needsCut  bool                     // see segment.needsCut
	computed  bool                     // the stage is not stored
	tap       *shard.Tap               // then nil only while the replica is away
	index     uint64                   // of the last state that was read and had the generation
	watermark int64                    // rows up to here were sent as complete
	copies    map[crdt.RegionID]uint32 // the copies that the rows were read from
	lineage   *catalog.Lineage         // that the watchers' timelines were compared with
	marked    progress                 // the last that subscribers were told
	asked     atomic.Bool              // a subscriber waits for a snapshot

	mu struct {
		sync.Mutex
		dirty    map[string]ends      // by key: the window ends that changed
		emptied  map[sentKey]struct{} // rows that have lost a slot
		keyBytes int                  // about what both take
		restored bool                 // the replica's state was replaced
		all      bool                 // too many keys changed, or it is unknown which
		look     bool                 // something else changed: check copies and watermark
	}
	watching struct {
		sync.Mutex
		all   map[*watch]struct{}
		broad map[*watch]struct{}            // watchers of more than a few keys
		keyed map[string]map[*watch]struct{} // the other watchers, by key
	}
}

// ends are the lowest and the highest of some window ends.
type ends struct{ from, to int64 }

func newBroadcast(s *Server, w *watch, r followed, describe describer) *broadcast {
	f := &broadcast{replica: r, describe: describe, generation: w.segment.generation, window: w.segment.spec.Window, wake: make(chan struct{}, 1),
		spec: w.segment.spec, slots: w.segment.spec.Keys(), pace: &s.broadcasts.pace, index: w.since, stage: w.segment.stage, computed: w.segment.spec.Source() != w.segment.spec}
	f.needsCut = w.segment.needsCut()
	f.queued, f.taken = s.queued, make(chan struct{}, 1)
	f.mu.dirty, f.mu.emptied = map[string]ends{}, map[sentKey]struct{}{}
	f.watching.all, f.watching.broad = map[*watch]struct{}{}, map[*watch]struct{}{}
	f.watching.keyed = map[string]map[*watch]struct{}{}
	if g := w.segment.in(f.replica.State()); g != nil {
		f.watermark, f.copies, f.marked = g.Watermark, copiesOf(g), f.progressOf(g)
	}
	return f
}

func (f *broadcast) add(w *watch) {
	f.watching.Lock()
	defer f.watching.Unlock()
	f.watching.all[w] = struct{}{}
	if w.segment.keys == nil {
		f.watching.broad[w] = struct{}{}
		return
	}
	for _, k := range w.segment.keys {
		if f.watching.keyed[string(k)] == nil {
			f.watching.keyed[string(k)] = map[*watch]struct{}{}
		}
		f.watching.keyed[string(k)][w] = struct{}{}
	}
}

func (f *broadcast) remove(w *watch) (last bool) {
	f.watching.Lock()
	defer f.watching.Unlock()
	defer clock.Wake(f.taken)
	delete(f.watching.all, w)
	delete(f.watching.broad, w)
	for _, k := range w.segment.keys {
		if delete(f.watching.keyed[string(k)], w); len(f.watching.keyed[string(k)]) == 0 {
			delete(f.watching.keyed, string(k))
		}
	}
	return len(f.watching.all) == 0
}

func (f *broadcast) run(ctx context.Context) {
	for {
		changed := f.replica.Changed()
		if f.moved() {
			if err := f.flush(ctx); err != nil {
				f.each(func(w *watch) { w.fail(err) })
			}
		}
		if !clock.Sleep(ctx, gather) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-f.wake:
		}
	}
}

// observe records what a command changed. The goroutine that applies commands calls it.
func (f *broadcast) observe(c shard.Change) {
	if slices.Contains(c.Shelved, f.generation) { // as if it was dropped
		c = shard.Change{Generation: f.generation, Whole: true}
	}
	if c.Generation != f.generation && !c.Restored {
		return
	}
	added, concerns := c.Of(f.spec)
	if !concerns && !c.Restored {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	before, most := f.mu.keyBytes, f.mostKeyBytes()
	f.mu.look, f.mu.all, f.mu.restored = f.mu.look || c.Whole, f.mu.all || c.Restored, f.mu.restored || c.Restored
	for i := range added {
		slot := added[i].Slot
		deleted := added[i].Cell == nil || (f.dropsDeletes() && rows.HoldsDelete(added[i].Cell))
		f.mu.all = f.mu.all || slot.Time == rows.SweepsTime // it may void any row
		if f.mu.all && !deleted {
			continue
		}
		from, to := f.window.Windows(slot.Time, slot.Class)
		if f.window.Kind == keyspace.Session { // its neighbours decide which session the cell is in
			from, to = f.window.SlotStart(slot.Time), crdt.MaxTime
		}
		key, ok := f.rowKeyOf(&added[i])
		if !ok {
			continue
		}
		if deleted {
			f.noteEmptied(key, from, to, most)
		}
		if f.mu.all {
			continue
		}
		x, ok := f.mu.dirty[string(key)]
		if !ok {
			x = ends{from, to}
			f.mu.keyBytes += entryBytes + len(key)
		}
		f.mu.dirty[string(key)] = ends{min(x.from, from), max(x.to, to)}
		f.mu.all = f.mu.keyBytes >= most
	}
	f.queued.Add(f.mu.keyBytes - before)
	clock.Wake(f.wake)
}

// mostKeyBytes returns how much the changed keys may take now.
func (f *broadcast) mostKeyBytes() int {
	if f.queued.full() {
		return minBehind
	}
	return maxDirtyBytes
}

// forgetKeys gives back the memory of the keys that an ended broadcast has not read.
func (f *broadcast) forgetKeys() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queued.Add(-f.mu.keyBytes)
	f.mu.keyBytes = 0
}

// moved reports whether there is anything to read.
func (f *broadcast) moved() bool {
	st := f.replica.State()
	g := st.Generation(f.generation).Stage(f.stage)
	if f.computed && (f.tap == nil || f.tap.Moved()) {
		return true
	}
	if !f.computed && g != nil && !maps.Equal(f.copies, copiesOf(g)) { // a seal concerns many generations, and its Change names one
		return true
	}
	if g != nil && (f.replaced(g) || lacksRows(g)) {
		return true
	}
	if g != nil && f.needsCut && g.ShownCut() == 0 {
		return false
	}
	if g != nil && (f.asked.Load() || f.progressOf(g) != f.marked) {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return g == nil || st.Lineage(g.Generation) != f.lineage || len(f.mu.dirty) > 0 || f.mu.all || f.mu.look || g.Watermark > f.watermark
}

// flush reads the rows that changed since the last flush, and sends them.
func (f *broadcast) flush(ctx context.Context) error {
	t, err := f.changedRows(ctx)
	if err != nil || t == nil {
		return err
	}
	if len(t.rows) > 0 {
		f.tell(ctx, t)
	}
	f.mark(t)
	if t.bytes >= rowForms*smallPart {
		f.awaitWatchers(ctx)
	}
	return nil
}

// lockAtSnapshot locks f.mu, also if it fails, and returns a snapshot with exactly the changes that were observed. With more, a cut would
// be marked before all its rows are sent.
func (f *broadcast) lockAtSnapshot() (snap *shard.Snapshot, err error) {
	f.replica.BetweenCommands(func() {
		f.mu.Lock()
		snap, err = f.replica.Snapshot()
	})
	return snap, err
}

// changedRows reads the rows that changed since the last flush, and returns their last part. It returns nil if they can't be read yet, or
// if all watchers have to read all rows.
func (f *broadcast) changedRows(ctx context.Context) (t *changes, err error) {
	if f.computed {
		return f.tappedRows(ctx)
	}
	snap, err := f.lockAtSnapshot()
	if err != nil {
		f.mu.Unlock()
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	if g := snap.Generation(f.generation); g != nil && f.needsCut && g.ShownCut() == 0 { // they wait for the end of the step
		f.mu.Unlock()
		return nil, nil
	}
	dirty, emptied, all, restored := f.mu.dirty, f.mu.emptied, f.mu.all, f.mu.restored
	f.mu.dirty, f.mu.emptied, f.mu.all, f.mu.look, f.mu.restored = map[string]ends{}, map[sentKey]struct{}{}, false, false, false
	defer f.queued.Add(-f.mu.keyBytes)
	f.mu.keyBytes = 0
	f.mu.Unlock()
	if snap.State.Index < f.index { // the replica is being rebuilt: missing rows were not deleted
		f.mu.Lock()
		defer f.mu.Unlock()
		f.mu.all, f.mu.restored = true, true
		return nil, nil
	}
	g := snap.Generation(f.generation).Stage(f.stage).As(f.spec)
	if f.endOutdated(snap.State, g); g == nil {
		return nil, status.Error(codes.NotFound, "the job was deleted")
	}
	if f.replaced(g) {
		return nil, errOtherSinks
	}
	f.index = snap.State.Index
	f.failWithheld(g)
	defer f.lend(snap)
	copies := copiesOf(g)
	var lacks bool
	for region, n := range copies {
		if was, known := f.copies[region]; was != n { // another copy may differ anywhere, and even lack rows
			all = true
			lacks = lacks || (known && g.Plan.Expires()) || snap.MetSeal(g.Generation)
		}
	}
	closed := f.watermark
	f.watermark, f.copies = g.Watermark, copies
	if all && (lacks || len(emptied) > 0 || (restored && (f.stage > 0 || g.Plan.Expires()))) {
		return nil, errMissedRetractions
	}
	if all {
		f.each(func(w *watch) { w.rescanAll() })
		return nil, nil
	}
	c := f.newCollector(ctx, snap, g)
	c.deletes = len(emptied) > 0 && f.dropsDeletes()
	add := func(r *rows.Row, gone bool) error {
		revise(r, snap, g)
		return c.add(r, gone)
	}
	err = f.changed(snap, g, dirty, closed, func(r *rows.Row) error {
		delete(emptied, keyOf(r))
		return add(r.Clone(), false)
	})
	if err == nil {
		err = vanished(g, emptied, func(r *rows.Row) error { return add(r, true) })
	}
	return c.part, err
}

func (f *broadcast) newCollector(ctx context.Context, snap *shard.Snapshot, g *shard.StageView) *collector {
	return &collector{f: f, ctx: ctx, mask: rowid.NewMask(g.Spec, g.Secret), part: &changes{g: g, name: generationName(snap.State, g),
		state: f.describe(snap.State, g, false), bare: f.describe(snap.State, g, true)}}
}

// endOutdated ends the watches whose timeline a state has left behind, before they get any row of that state. g may be nil.
func (f *broadcast) endOutdated(st *shard.State, g *shard.StageView) {
	if g != nil {
		if st.Lineage(g.Generation) == f.lineage {
			return
		}
		f.lineage = st.Lineage(g.Generation)
	}
	f.each(func(w *watch) {
		if w.view.outdated(st) {
			w.fail(errOtherTimeline)
		}
	})
}

// changed calls add with the rows of changed keys, and those that became complete, including hidden ones.
func (f *broadcast) changed(snap *shard.Snapshot, g *shard.StageView, dirty map[string]ends, closed int64, add func(*rows.Row) error) error {
	span := rows.Everything()
	span.Hidden = true
	for key, x := range dirty {
		part := span
		part.From, part.To = max(span.From, x.from-1), min(span.To, x.to)
		if err := snap.RowsOf(g, []byte(key), part, add); err != nil {
			return err
		}
	}
	if closed >= g.Watermark || f.window.Sliced() && f.window.LastEnd(g.Watermark) <= closed { // a walk would read slices for nothing
		return nil
	}
	part := span
	part.From, part.To = max(span.From, closed), min(span.To, g.Watermark)
	return snap.Rows(g, part, func(r *rows.Row) error {
		if x, ok := dirty[string(r.Key)]; ok && x.from <= r.End && r.End <= x.to || r.Hidden {
			return nil
		}
		return add(r)
	})
}

func (f *broadcast) each(do func(*watch)) {
	f.watching.Lock()
	defer f.watching.Unlock()
	for w := range f.watching.all {
		do(w)
	}
}
