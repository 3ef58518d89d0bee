package shard

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// chainFeeder is a leader's task that feeds a stage. A deposed one can't reach its own shard, but goes on with the view that it has.
type chainFeeder struct {
	w         *chainWorld
	region    int
	from      *chainShard
	stage     int // that it feeds
	deposed   bool
	view, old *chainView
	targets   []chainTarget
}

type chainView struct {
	snap  *Snapshot // closed: it only accounts for cursors
	g     *OutletView
	head  Feed
	rows  chainRows
	dirty map[chainRow]bool
}

// chainTarget is what a feeder knows of a shard that it feeds.
type chainTarget struct {
	cursor FeedCursor
	floor  int64
	lost   FeedCursor // one that it had before the view was taken
	chunks []*Feed    // to be sent
}

type lateFeed struct {
	to   *chainShard
	feed Feed
}

// lead gives a region new feeders.
func (w *chainWorld) lead(r int) {
	w.feeders = slices.DeleteFunc(w.feeders, func(f *chainFeeder) bool { return f.region == r })
	for _, x := range w.shards[r] {
		for stage := 1; stage < len(w.stages); stage++ {
			w.feeders = append(w.feeders, &chainFeeder{w: w, region: r, from: x, stage: stage, targets: make([]chainTarget, len(w.shards[r]))})
		}
	}
}

func (w *chainWorld) depose(f *chainFeeder) {
	if f.deposed {
		w.feeders = slices.DeleteFunc(w.feeders, func(o *chainFeeder) bool { return o == f })
		return
	}
	f.deposed = true
	w.feeders = append(w.feeders, &chainFeeder{w: w, region: f.region, from: f.from, stage: f.stage, targets: make([]chainTarget, len(f.targets))})
}

func (w *chainWorld) deliver(to *chainShard, c *Feed) Result {
	res := w.propose(to, c)
	w.stats["feeds "+res.Code.String()]++
	if res.Code == Applied && c.Edge == len(w.stages)-1 {
		w.checkSettled(to)
	}
	return res
}

func (w *chainWorld) deliverLate() {
	if len(w.late) > 0 {
		f := w.late[max(len(w.late)-1-w.rng.IntN(20), 0)]
		w.deliver(f.to, &f.feed)
	}
}

// closedEnd returns the end of a plan that takes all windows that a stage has closed.
func closedEnd(g *OutletView) int64 {
	if g.Spec.Window.Kind == keyspace.Global {
		return outbox.GlobalEnd
	}
	return g.Spec.Window.LastEnd(g.Partial)
}

// step takes a view, or sends a Feed to a shard that lacks the view, or closes the plan.
func (f *chainFeeder) step() {
	w := f.w
	if w.stalled == f.stage-1 || f.deposed && (f.view == nil || w.chance(.7)) {
		return
	}
	if f.view == nil {
		f.begin()
		return
	}
	floor, first := int64(crdt.MaxTime), w.rng.IntN(len(f.targets))
	for i := range f.targets {
		d := (first + i) % len(f.targets)
		if floor = min(floor, f.targets[d].floor); f.targets[d].cursor != f.view.head.Cursor {
			f.send(d)
			return
		}
	}
	if !f.deposed {
		w.must(f.from, &FeedDone{w.id, f.stage, f.view.g.Outbox.Last, f.view.head.Cursor, floor, nil, false})
		f.old, f.view = f.view, nil
	}
}

func (f *chainFeeder) begin() {
	w, outlet := f.w, FeederOutlet(f.stage)
	g := w.generation(f.from).For(outlet)
	if g.Outbox.Open == nil && !w.propose(f.from, outbox.To(outlet, &outbox.Batch{Generation: w.id, N: g.Outbox.Last + 1, To: closedEnd(g)})).Code.Accepted() {
		return
	}
	w.read(f.from, func(s *Snapshot) {
		g = s.Generation(w.id).For(outlet)
		f.view = &chainView{s, g, s.NewFeed(g), w.rows(s, g.StageView), w.dirty(s, g)}
	})
	for d := range f.targets {
		f.targets[d].lost, f.targets[d].chunks = f.targets[d].cursor, nil
	}
}

func (w *chainWorld) dirty(s *Snapshot, g *OutletView) map[chainRow]bool {
	dirty := map[chainRow]bool{}
	err := s.ChangeMarks(g, outbox.GlobalEnd, func(list []rows.ChangeMark) error {
		for _, m := range list {
			key, _, _ := crdt.CutKey(m.Key)
			if m.End == outbox.GlobalEnd {
				m.End = crdt.MaxTime
			}
			dirty[chainRow{m.End, key.Int()}] = true
		}
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return dirty
}

func (f *chainFeeder) send(d int) {
	w, t, to := f.w, &f.targets[d], f.w.shards[f.region][d]
	if len(t.chunks) == 0 {
		if t.cursor.Index > f.view.head.Cursor.Index && t.cursor != t.lost && !f.deposed {
			f.view = nil
			return
		}
		t.chunks = w.cut(f.feedFor(to, t))
	}
	c := t.chunks[0]
	c.After = t.cursor
	if w.chance(.2) {
		w.late = append(w.late, lateFeed{to, *c})
	}
	if w.chance(.1) {
		return
	}
	res := w.deliver(to, c)
	if w.chance(.1) {
		return
	}
	t.cursor, t.floor, t.chunks = res.Cursor, res.Floor, t.chunks[1:]
	if !res.Code.Accepted() {
		t.chunks = nil
	}
}

// feedFor returns the Feed that takes a shard from its cursor to the view.
func (f *chainFeeder) feedFor(to *chainShard, t *chainTarget) *Feed {
	v, c := f.view, f.view.head
	c.Back = t.cursor == t.lost
	planned := func(r chainRow) bool { return min(r.end, outbox.GlobalEnd) <= c.Cursor.To }
	fresh := func(r chainRow) bool { return planned(r) && min(r.end, outbox.GlobalEnd) > t.cursor.To }
	switch {
	case !v.snap.Accounts(v.g, t.cursor):
		c.Replace, c.Deltas = []SlotRange{AllSlots()}, f.slots(to, v.rows, planned)
		f.w.stats["replace all"]++
	case f.old != nil && f.old.head.Cursor == t.cursor && !f.w.chance(.3):
		c.Deltas = f.slots(to, v.rows, func(r chainRow) bool { return fresh(r) || v.dirty[r] })
		c.Subtract = f.slots(to, f.old.rows, func(r chainRow) bool { return !fresh(r) && v.dirty[r] })
		f.w.stats["subtracted"] += len(c.Subtract)
	default:
		times := map[int64]bool{}
		for r := range v.dirty {
			times[f.place(r).Time] = true
		}
		for _, time := range slices.Sorted(maps.Keys(times)) {
			c.Replace = append(c.Replace, SlotRange{From: time, To: time})
		}
		c.Deltas = f.slots(to, v.rows, func(r chainRow) bool { return fresh(r) || planned(r) && times[f.place(r).Time] })
		f.w.stats["replaced"] += len(c.Replace)
	}
	return &c
}

func (f *chainFeeder) place(r chainRow) (slot crdt.Slot) {
	slot.Time, slot.Class, _ = f.w.stages[f.stage].Window.Place(r.end-1, crdt.MinTime, 0)
	return slot
}

// slots returns what some rows give to a shard.
func (f *chainFeeder) slots(to *chainShard, rows chainRows, taken func(chainRow) bool) (deltas []crdt.Delta) {
	type place struct {
		time, count int64
		class       uint16
	}
	n := map[place]int{}
	for r, values := range rows {
		if slot := f.place(r); taken(r) {
			n[place{slot.Time, values[0], slot.Class}]++
		}
	}
	for at, rows := range n {
		if d := fedDelta(f.w.stages[f.stage], f.from.cfg.Shard, at.time, at.count, rows); keyspace.ShardOf(crdt.Int(at.count).AppendKey(nil), to.cfg.Shards) == to.cfg.Shard {
			d.Slot.Class = at.class
			deltas = append(deltas, d)
		}
	}
	return sortedDeltas(deltas)
}

// cut may cut a Feed into chunks.
func (w *chainWorld) cut(c *Feed) []*Feed {
	if len(c.Deltas) < 2 || !w.chance(.4) {
		return []*Feed{c}
	}
	at := c.Deltas[1+w.rng.IntN(len(c.Deltas)-1)].Slot
	at.Key, _, _ = keyspace.CutPart(at.Key)
	first, rest := *c, *c
	first.More, first.Replace, rest.Replace = true, nil, nil
	split := func(deltas []crdt.Delta) (_, _ []crdt.Delta) {
		i, _ := slices.BinarySearchFunc(deltas, at, func(d crdt.Delta, at crdt.Slot) int { return crdt.CompareSlots(d.Slot, at) })
		return deltas[:i], deltas[i:]
	}
	first.Deltas, rest.Deltas = split(c.Deltas)
	if len(first.Deltas) == 0 {
		return []*Feed{c}
	}
	first.Subtract, rest.Subtract = split(c.Subtract)
	for _, x := range c.Replace {
		switch {
		case !x.endsAfter(at):
			first.Replace = append(first.Replace, x)
		case x.beginsAfter(at):
			rest.Replace = append(rest.Replace, x)
		default:
			first.Replace = append(first.Replace, SlotRange{x.From, x.FromKey, at.Time, at.Key})
			rest.Replace = append(rest.Replace, SlotRange{at.Time, at.Key, x.To, x.ToKey})
		}
	}
	w.stats["chunks"]++
	return append([]*Feed{&first}, w.cut(&rest)...)
}

// emit sends a shard's rows to its sink: the dirty ones, and whole windows beyond the cursor, as with a sweep.
func (w *chainWorld) emit(x *chainShard) {
	g := w.generation(x).For("kafka")
	plan := &outbox.Batch{Generation: w.id, N: g.Outbox.Last + 1, To: max(g.Outbox.Full, closedEnd(g))}
	if w.stalled == len(w.stages)-1 {
		return
	}
	if plan.To != outbox.GlobalEnd && plan.To > g.Watermark && g.Spec.Window.LastEnd(g.Watermark) > g.Outbox.Full {
		plan.To = g.Spec.Window.LastEnd(g.Watermark)
	}
	plan.Partial = plan.To != outbox.GlobalEnd && plan.To > g.Watermark
	if w.propose(x, plan).Code != Applied {
		return
	}
	done := &outbox.Done{Generation: w.id, N: plan.N}
	w.read(x, func(s *Snapshot) {
		g = s.Generation(w.id).For("kafka")
		rows, dirty := w.rows(s, g.StageView), w.dirty(s, g)
		sent := func(r chainRow) bool {
			end := min(r.end, outbox.GlobalEnd)
			return dirty[r] || end > max(g.Outbox.Partial, g.Horizon) && end <= plan.To
		}
		maps.DeleteFunc(x.sink, func(r chainRow, _ [2]int64) bool { return sent(r) })
		maps.DeleteFunc(rows, func(r chainRow, _ [2]int64) bool { return !sent(r) })
		maps.Copy(x.sink, rows)
		done.Index = s.Index
		done.All = true
	})
	w.must(x, done)
}
