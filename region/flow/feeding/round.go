package feeding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// limits bound a feeder's memory and its commands. Tests lower them.
type limits struct {
	flush int // bytes of slots that are gathered before they are sent
	chunk int // bytes of a Feed, unless it has a single key
	held  int // bytes of slots that can't be sent yet
	keys  int // withdrawn rows that wait for an equal one
	spans int // that are replaced key by key on one shard
}

var usualLimits = limits{flush: 4 << 20, chunk: 2 << 20, held: 48 << 20, keys: 256, spans: 1 << 16}

// rowsPerStep is how many rows count as one step of progress, and are read between two looks at the context.
const rowsPerStep = 4096

// round brings every shard to one view.
type round struct {
	*feeder
	ctx         context.Context
	now         func() time.Time
	snap        *shard.Snapshot
	g           *shard.OutletView // in snap
	link        link
	feed        shard.Feed // without After and slots
	skipsEmpty  bool       // a shard that is at the last view gets no empty Feed
	sharesSlots bool       // small Feeds with slots go by the Courier
	catchesUp   bool       // its rows are of a backlog
	cost        cost
	waited      time.Duration       // for turns
	rows        int                 // that were added
	read        int                 // these, and those that were withdrawn
	retraced    []*shard.FeedCursor // by shard: nil, or how far an earlier try was followed; see findHeld
	withholding withholding

	// Of the shards that are being brought there: those that need the same rows.
	group []keyspace.ShardID
	relay *relay.Relay
	stale [][]span // by shard: what has to be replaced

	sending sync.WaitGroup
	errs    []error // by shard
}

func (f *feeder) newRound(ctx context.Context, snap *shard.Snapshot, g *shard.OutletView, now func() time.Time) *round {
	shares := f.c.Courier != nil && len(f.targets) >= minWide && g.Stage(g.Edge(f.edge).To).SharesFeeds()
	return &round{feeder: f, ctx: ctx, now: now, snap: snap, g: g, link: newLink(g.Plan, g.Edge(f.edge)), feed: snap.NewFeed(g),
		retraced: make([]*shard.FeedCursor, len(f.targets)), errs: make([]error, len(f.targets)), sharesSlots: shares}
}

// run makes the round. Shards nearly always hold the same cursor. After a failure, each cursor has the rows read for it.
func (r *round) run() (err error) {
	defer r.work.Set(r.work.Set(meter.Feed))
	end := r.snap.UseChangeCache(r.g)
	defer func() { err = errors.Join(err, end()) }()
	r.inline.counts = false
	r.steps.Begin(r.g.Outbox.Last)
	r.g.Working = r.working
	if over := r.g.Spec.Over(); over != nil && over.Pattern != nil {
		slow := pace.NewMeter(pace.With(r.ctx, r.c.Slow))
		slow.Start()
		r.g.Working = func() error { return r.searching(slow) }
	}
	defer func() { r.series.rows.Add(float64(r.rows)) }()
	if err := r.recheck(); err != nil {
		return err
	}
	held, err := r.findHeld()
	if err != nil {
		return err
	}
	if err := r.bringAll(held); err != nil {
		return err
	}
	for id := range held {
		held[id] = r.feed.Cursor
		if r.retraced[id] != nil { // the earlier try has sent it other Feeds
			held[id] = r.targets[id].at
		}
	}
	clear(r.retraced)
	return r.bringAll(held)
}

// bringAll takes each shard from a cursor to the round's.
func (r *round) bringAll(held []shard.FeedCursor) error {
	left := slices.DeleteFunc(keyspace.Shards(len(held)), func(id keyspace.ShardID) bool { return held[id] == r.feed.Cursor })
	for len(left) > 0 {
		first := held[left[0]]
		alike := func(id keyspace.ShardID) bool { return held[id] == first || (r.unknown(first) && r.unknown(held[id])) }
		r.group = lists.Filter(left, alike)
		left = slices.DeleteFunc(left, alike)
		err := r.bring(first)
		err = cmp.Or(r.await(), err)
		if r.turn.end(); err != nil {
			r.parts.clear()
			return err
		}
	}
	return nil
}

// unknown reports whether nothing is known of what a shard with that cursor has. All such shards need the same, whatever their cursors.
func (r *round) unknown(held shard.FeedCursor) bool {
	return held != shard.FeedCursor{} && (!r.snap.Accounts(r.g, held) || held.To > r.feed.Cursor.To)
}

// bring takes the group from a cursor to the round's.
func (r *round) bring(held shard.FeedCursor) (err error) {
	r.relay, r.stale = r.newRelay(), make([][]span, len(r.targets))
	if len(r.group) < len(r.targets) {
		r.relay.Wants = func(id keyspace.ShardID, _ crdt.Slot) bool { return slices.Contains(r.group, id) }
	}
	r.mirror(held)
	from, to, compared := held.To, r.feed.Cursor.To, false
	switch {
	case held == shard.FeedCursor{}:
		from = crdt.MinTime
	case r.unknown(held):
		from = to
		r.makeStale(everything)
	default:
		compared, err = r.correct(held)
	}
	if err == nil {
		err = r.addWindows(from, to)
	}
	if err != nil {
		return err
	}
	changes := r.drain()
	if r.anyStale() {
		if err := cmp.Or(r.send(changes), r.await()); err != nil {
			return err
		}
		began := r.workTime()
		if changes, err = r.replace(); err != nil {
			return err
		}
		took := r.workTime().Sub(began)
		r.cost.time, r.cost.corrects = r.cost.time+took, r.cost.corrects || compared
		r.series.replacing.Add(took.Seconds())
	}
	r.parts.end(r.feed.Cursor, r.g.Partial)
	return r.finish(changes, r.skipsEmpty && compared)
}

func (r *round) newRelay() *relay.Relay {
	relay := relay.New(r.g.Plan, r.g.Edge(r.edge), r.feed.From, len(r.targets))
	relay.MaxSession = r.g.Plan.MaxSession
	relay.LeftOut = func(row *rows.Row, why string) { r.snap.NoteLeftOut(r.g.StageView, row.Key, row.End, errors.New(why)) }
	relay.Withheld = func(row rows.Withheld) { r.snap.NoteWithheld(r.g.StageView, row) }
	return relay
}

// feeds reports whether a shard can have slots from this one.
func (r *round) feeds(id keyspace.ShardID) bool {
	if r.link.keyless {
		return id == keyspace.ShardOf(nil, len(r.targets))
	}
	return !r.link.stays || id == r.feed.From
}

// makeStale has a span replaced on every shard of the group that it feeds.
func (r *round) makeStale(x span) {
	r.parts.clear()
	for _, id := range r.group {
		if r.feeds(id) {
			r.stale[id] = append(r.stale[id], x)
		}
	}
}

// addWindows adds the rows of the windows that end in (from, to].
func (r *round) addWindows(from, to int64) error {
	if from >= to {
		return nil
	}
	began := r.workTime()
	err := r.snap.Rows(r.g.StageView, outbox.SpanOf(from, to), func(row *rows.Row) error {
		if err := r.add(row); err != nil {
			return err
		}
		return r.flush()
	})
	if r.link.from.Kind == keyspace.Session && to-r.link.from.Size <= from { // it has looked at every key that was active a gap ago
		r.cost.time += r.workTime().Sub(began)
	}
	return err
}

// add gives a row of the round's view to the relay.
func (r *round) add(row *rows.Row) error {
	r.relay.Add(row)
	r.rows++
	return r.progress()
}

// progress counts a row that was read. A round that is no longer small waits for its turn.
func (r *round) progress() error {
	r.read++
	if r.turn.lacks() && r.relay.Size() > smallRound {
		return r.awaitTurn()
	}
	if r.read%rowsPerStep != 0 {
		return nil
	}
	return r.working()
}

// working counts a step of progress, and fails if the round is to end.
func (r *round) working() error {
	r.release() // nobody waits for a long round
	r.steps.Step()
	r.turn.step()
	r.schedule.hold.Renew()
	if r.gathered() <= smallRound { // it may read for long before it sends
		return cmp.Or(r.ctx.Err(), r.yield())
	}
	return r.ctx.Err()
}

// searching is working for a pattern that takes many steps. That may last for minutes, so the round pays for its time, and other jobs
// have its turn while it sleeps.
func (r *round) searching(slow *pace.Meter) error {
	slow.Stop()
	if err := r.await(); err != nil {
		return err
	}
	r.release()
	hadTurn := r.turn.park(r.gathered())
	r.work.Set(meter.Blocked)
	err := slow.Check()
	r.work.Set(meter.Feed)
	slow.Stop()
	defer slow.Start()
	if err == nil && hadTurn {
		err = r.awaitTurn()
	}
	if err != nil {
		return err
	}
	return r.working()
}

// gathered returns the bytes of slots that the round has yet to send.
func (r *round) gathered() int {
	if r.relay == nil {
		return 0
	}
	return r.relay.Size()
}

// yield lets another job's round go first, if it is that job's turn. The relay has little.
func (r *round) yield() error {
	if !r.turn.isOwed() {
		return nil
	}
	if err := r.await(); err != nil {
		return err
	}
	return r.awaitTurn()
}

func (r *round) awaitTurn() error {
	r.release()
	began := r.now()
	err := r.takeTurn(r.ctx)
	r.waited += r.now().Sub(began)
	return err
}

// workTime is a clock that stands while the round waits for its turn. A feeder rests after work, and not after waiting.
func (r *round) workTime() time.Time { return r.now().Add(-r.waited) }

// mayHold reports whether the round may keep so many bytes of slots that it can't send yet. Its turn covers the first of them.
func (r *round) mayHold(bytes int) bool {
	return bytes <= r.limits.held && r.turn.hold(bytes-2*r.limits.flush)
}

// flush sends what the relay has gathered, if that is much.
func (r *round) flush() error {
	if r.relay.Size() < r.limits.flush {
		return nil
	}
	return r.send(r.drain())
}

// drain returns what the relay has gathered, by shard. What the next stage can't subtract makes its keys stale. Stale slots are left out,
// so that they change once, when they are replaced.
func (r *round) drain() []change {
	changes := make([]change, len(r.targets))
	for _, id := range r.group {
		c := change{deltas: r.relay.Drain(id), subtract: r.relay.DrainWithdrawn(id)}
		if !r.relay.Subtracts() {
			for _, d := range c.subtract {
				r.stale[id] = append(r.stale[id], spanOfKey(placeOf(d.Slot)))
			}
		}
		r.stale[id] = union(r.stale[id])
		if len(r.stale[id]) > r.limits.spans {
			r.parts.clear()
			r.stale[id] = union(wholeTimes(r.stale[id]))
		}
		if !r.relay.Subtracts() {
			c.subtract = nil
		}
		changes[id] = c.without(r.stale[id])
	}
	return changes
}

// send begins to send changes as chunks. It waits for the ones before, so reading and sending overlap, and memory stays bounded.
func (r *round) send(changes []change) error {
	if err := r.start(changes, false, func(id keyspace.ShardID) bool { return !changes[id].empty() }); err != nil {
		return err
	}
	return r.yield()
}

// finish begins to send the last changes.
func (r *round) finish(changes []change, skipsEmpty bool) error {
	if err := r.await(); err != nil {
		return err
	}
	size := 0
	for _, c := range changes {
		size += c.size()
	}
	r.relay = nil
	r.turn.shrink(copies * int64(size)) // others can read while these are committed
	if r.catchesUp {
		r.work.Set(meter.Idle)
		clock.Sleep(r.ctx, finishEvery-time.Duration(r.now().UnixNano())%finishEvery)
		r.work.Set(meter.Feed)
	}
	return r.start(changes, true, func(id keyspace.ShardID) bool {
		t := &r.targets[id]
		return !skipsEmpty || !changes[id].empty() || t.at.Chunk != 0 || t.told.With(r.feed.Caveats) != t.told || t.withheld != r.feed.Withheld
	})
}

// start begins to deliver changes to those of the group that need theirs.
func (r *round) start(changes []change, last bool, needs func(keyspace.ShardID) bool) error {
	if err := r.await(); err != nil {
		return err
	}
	r.feed.Caveats = r.snap.Found(r.g.StageView)
	r.tellWithheld(last)
	to := lists.Filter(r.group, needs)
	if last && r.c.Courier != nil {
		to = r.startShared(changes, to)
	} else {
		r.release()
	}
	ctx := together(r.ctx, len(to))
	for _, id := range to {
		r.sending.Go(func() {
			stack.Grow()
			r.errs[id] = r.deliver(ctx, id, changes[id], last)
		})
	}
	return nil
}

// startShared begins to deliver those of the round's last changes that can share a command, and returns the shards that are left.
func (r *round) startShared(changes []change, to []keyspace.ShardID) (left []keyspace.ShardID) {
	feeds := make([]*shard.Feed, len(r.targets))
	for _, id := range to {
		c := changes[id]
		small := r.sharesSlots && len(c.replace) == 0 && c.size() <= r.limits.chunk/len(r.targets) // so all together make one chunk
		if r.retraced[id] == nil && (c.empty() || small) {
			feeds[id] = new(r.feedOf(id, c, false))
		} else {
			left = append(left, id)
		}
	}
	if len(left) == len(to) {
		r.release()
		return left
	}
	r.sending.Go(func() {
		r.sendAll(r.ctx, feeds, r.errs)
		for id, feed := range feeds {
			if feed != nil && r.errs[id] == nil {
				r.steps.Step()
			}
		}
	})
	return left
}

// feedOf returns a shard's next Feed.
func (r *round) feedOf(id keyspace.ShardID, chunk change, more bool) shard.Feed {
	feed, at := r.feed, r.targets[id].at
	feed.After, feed.Back, feed.More = at, at.Index > feed.Cursor.Index, more
	feed.Replace, feed.Deltas, feed.Subtract = chunk.ranges(), chunk.deltas, chunk.subtract
	feed.Torn = chunk.torn
	return feed
}

func (r *round) await() error {
	defer r.work.Set(r.work.Set(meter.Blocked))
	r.sending.Wait()
	return cmp.Or(r.errs...)
}

// deliver sends a change to a shard, in as many Feeds as it takes. last says that nothing follows in this round.
func (r *round) deliver(ctx context.Context, id keyspace.ShardID, c change, last bool) error {
	chunks, err := c.chunks(r.limits.chunk, r.link.records)
	if err != nil {
		return fmt.Errorf("cut a Feed: %w", err)
	}
	for ; len(chunks) > 0; r.steps.Step() {
		chunk, more := chunks[0], !last || len(chunks) > 1
		// A row that moves may be in both its slots until a later chunk, and would then give two rows with one name.
		if r.link.moves && more && (len(c.replace) > 0 || (len(c.subtract) > 0 && len(chunks) > 1)) {
			chunk.torn = true
		}
		if more && r.link.inOrder && (r.link.to.Kind == keyspace.Global || r.feed.Cursor.To > r.g.Partial) { // else the sink waits for windows too
			chunk.torn = true
		}
		feed := r.feedOf(id, chunk, more)
		if r.retrace(id, feed) {
			chunks = chunks[1:]
			continue
		}
		var wide *tooWide
		switch err := r.feeder.send(ctx, id, &feed); {
		case errors.As(err, &wide):
			low, high := chunk.cut(wide.place)
			chunks = slices.Replace(chunks, 0, 1, low, high)
		case err != nil:
			return err
		default:
			chunks = chunks[1:]
		}
	}
	return nil
}
