package emission

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	plans "github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// next returns the batch that the shard's state calls for, or nil. open says that earlier work must finish first.
func next(g *shard.OutletView) (plan *outbox.Batch, open bool) {
	o := &g.Outbox
	if o.Open != nil || o.From != "" || o.PendingRepair.Unsure {
		return nil, true
	}
	if !g.Fed() {
		return nil, false
	}
	plan = &outbox.Batch{Generation: g.ID, N: o.Last + 1, Release: g.NextRelease()}
	full, partial := o.Share.Clip(outbox.LastEnd(g.Spec, g.Watermark)), o.Share.Clip(outbox.LastEnd(g.Spec, g.Partial))
	if g.Delivery.ByRow { // the Release says which rows are complete
		full = partial
	}
	switch {
	case full > o.Full:
		plan.To = full
	case partial > max(o.Full, o.Partial):
		plan.To, plan.Partial = partial, true
	case o.Pending > 0 || o.Rescan > 0:
		plan.To = o.Full
	default:
		return nil, false
	}
	return plan, false
}

const (
	// sessionsEvery is the least time between two searches for sessions that have ended. Each move of the watermark asks for one, and some
	// look at every key that was active a gap ago; so the searches also take only one part in searchShare of the time.
	sessionsEvery = 100 * time.Millisecond
	searchShare   = 5
)

// pace returns the least time between the last plan and this one that the job's window asks for.
func (s *situation) pace(plan *outbox.Batch) time.Duration {
	g := s.g
	stage, from := g.Spec, begin(g, plan.Partial)
	switch {
	case s.cursor.Bounded || s.crowded() || s.othersSentMore: // dirty rows are left over, or run out of room
		return 0
	case draining(g), stage.Trigger.Set() && skipsOnly(g, plan):
		return 0
	case stage.Trigger.Set() && from == outbox.GlobalEnd:
		every := time.Duration(g.Delivery.Every) * time.Millisecond
		if passed := s.now.Sub(s.planned); passed >= every && !s.hold.Hurries(g.Outbox.Pending) {
			if left := s.rest.Left(s.now, g.Stage(0).Watermark); left > 0 {
				return passed + left
			}
		}
		return every
	case stage.Window.Kind == keyspace.Session && plan.To > from && plan.To-stage.Window.Size <= from:
		return max(sessionsEvery, searchShare*s.scanning)
	}
	return 0
}

// crowded reports whether the outbox may soon overflow, which would repeat rows. No interval and no quota is worth that.
func (s *situation) crowded() bool { return s.g.Outbox.Dirty() >= outbox.MaxDirty/2 }

// slots returns how many slots the next plan may have. Counting them costs half as much as sending them, so after a window
// that was worth its own transaction, the next one goes alone, uncounted.
func (r *runner) slots(g *shard.OutletView) int {
	if k := g.Spec.Window.Kind; r.lastWindow >= largeWindow && (k == keyspace.Tumbling || k == keyspace.Hopping) {
		return 1
	}
	if g.Outbox.Partial > g.Outbox.Full {
		return r.e.partialSlots
	}
	return batchSlots
}

// divisible reports whether a plan has more than one window.
func divisible(g *shard.OutletView, plan *outbox.Batch) bool {
	return g.Spec.Window.Kind != keyspace.Global && g.Spec.Window.NextEnd(begin(g, plan.Partial)) < plan.To
}

// cut removes windows from the end of a plan until about slots slots, or a single window, are left.
func cut(snap *shard.Snapshot, g *shard.OutletView, plan *outbox.Batch, slots int) error {
	w, span := g.Spec.Window, rows.Span{From: begin(g, plan.Partial), To: plan.To, Horizon: g.Horizon}
	from, to := rows.SlotTimes(g.Spec.Window, span)
	if w.Kind == keyspace.Session {
		from, to = rows.EndTimes(g.Spec.Window, span)
	}
	if w.Kind == keyspace.Hopping { // a slot cuts only the windows from its time on
		to = min(to, plan.To)
	}
	if from > to || !divisible(g, plan) || from == to && w.Kind == keyspace.Session { // plans are cut between slot times
		return nil
	}
	ahead := int64(0) // of a slice's end, the time of its slots is
	if source := g.Spec.Source(); source.Join() != nil && source.Window.Sliced() {
		ahead = source.Window.Size - source.Window.Every
	}
	for _, stored := range g.Source().Holders() {
		c := &cutter{window: w, suffixes: g.Spec.Keys(), most: slots, from: max(span.From, span.Horizon), to: plan.To}
		it, err := snap.Iter(stored, from+ahead, to+ahead)
		if err != nil {
			return fmt.Errorf("scan slots: %w", err)
		}
		c.walk(it, ahead)
		if err := it.Close(); err != nil {
			return err
		}
		plan.To = c.end()
	}
	return nil
}

// cutter finds where a plan must end, from the slots of one origin.
type cutter struct {
	window   keyspace.Window
	suffixes plans.Keys
	from, to int64 // of the plan
	most     int   // slots in it
	slots    int
	first    int64  // the time of the first slot
	keys     int    // at that time
	key      []byte // the last one
	ofKey    int    // its slots so far
}

// stepsPerSeek is how many of a key's slots are stepped over before a seek skips the rest.
const stepsPerSeek = 4

// walk sees as many slots as it needs. Their times are ahead by so much.
func (c *cutter) walk(it *keyspace.Iter, ahead int64) {
	for it.Next() && c.see(crdt.Slot{Time: it.Slot().Time - ahead, Key: it.Slot().Key}) {
		if c.ofKey == stepsPerSeek && it.Slot().Time-ahead == c.first { // only the keys count there
			it.SkipTo(afterKey(it.Slot().Time, c.key))
		}
	}
}

// afterKey returns a place behind a key's slots of one time. The empty key is its stage's only one.
func afterKey(time int64, key []byte) crdt.Slot {
	if len(key) == 0 {
		return crdt.Slot{Time: time + 1}
	}
	return crdt.Slot{Time: time, Key: slices.Concat(key, []byte{0xff})}
}

// see takes the next slot, and reports whether more are needed.
func (c *cutter) see(slot crdt.Slot) bool {
	c.slots++
	if c.slots == 1 {
		c.first = slot.Time
	}
	switch {
	case c.window.Kind == keyspace.Cumulative && slot.Time == c.first:
		if key := c.suffixes.UserKey(slot.Key); c.keys == 0 || !bytes.Equal(key, c.key) {
			c.keys, c.key = c.keys+1, append(c.key[:0], key...)
			c.ofKey = 0
		}
		c.ofKey++
		return true
	case c.window.Kind == keyspace.Cumulative && int64(c.slots)*(c.window.Size/c.window.Every) >= batchSlots:
		c.to = min(c.to, c.window.Start(slot.Time))
	case c.slots < c.most:
		return true
	case c.window.Kind == keyspace.Session: // a cell's sessions end in the gap before its time
		c.to = min(c.to, max(slot.Time-c.window.Size, c.first)-1)
	default:
		c.to = min(c.to, max(c.window.LastEnd(slot.Time-1), c.first))
	}
	return false
}

// end returns the end of the plan. One slot of a cumulative window makes a row in each later window, so there the keys count.
func (c *cutter) end() int64 {
	if c.keys == 0 {
		return c.to
	}
	end := c.window.NextEnd(max(c.from, c.window.Start(c.first)))
	for rows := c.keys; rows < batchSlots && end < c.first; rows += c.keys {
		end = c.window.NextEnd(end)
	}
	if end == c.first {
		return c.to
	}
	return min(c.to, end)
}
