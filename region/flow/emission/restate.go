package emission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Each region coalesces changes in its own way, so a row may exist briefly in one region's upsert topic and never in another's. A consumer
// that changes regions just then would keep that row forever. But the topic that it has left corrects the row later, which names the
// key. So this region restates the keys that the other topic has after the consumer's position there, unless its own topic has them
// after the consumer's position here. A restatement is a repair's pass with another way to find the differences; see DESIGN.md.

// movedConsumers is the cause under which a restatement is reported among the repairs.
const movedConsumers = "moved consumers"

// restating is a leader's work on the outbox's restatements. It only paces.
type restating struct {
	since    time.Time // when this leader began to watch the other regions
	retryAt  time.Time
	failures int   // in a row. Each gives the next restatement a turn
	failure  error // the last one
}

// RestatedTopics lists an outlet's upsert topics of which every region writes its own copy.
func RestatedTopics(g *shard.OutletView) (topics []string) {
	if g.Regional() || !writesOwnTopics(g) {
		return nil
	}
	for _, sink := range g.Plan.Emit.SinksOf(g.Outbox.Outlet) {
		if t := sinks.TraitsOf(sink); t.Flat != nil && t.Flat.Upsert {
			topics = append(topics, t.Topic)
		}
	}
	return topics
}

// placeOf returns the position of a topic among an outlet's sinks, or -1.
func placeOf(g *shard.OutletView, topic string) int {
	return slices.IndexFunc(g.Plan.Emit.SinksOf(g.Outbox.Outlet), func(s sinks.Sink) bool { return sinks.TraitsOf(s).Topic == topic })
}

// deletesRows reports whether a later record can remove one of a stage's rows.
func deletesRows(stage *plan.Stage) bool {
	return stage.Aggregation().Having != nil || outbox.Sweeps(stage) || stage.Window.Kind == keyspace.Session
}

// regionHealth is what restatements need to know of the other regions. It is empty if the outlet has no topics to restate.
type regionHealth struct {
	topics  []string
	frozen  []string // see frozenTopics
	members []crdt.RegionID
	silent  []crdt.RegionID
}

// observeRegions also drops a restatement's pass that has to give way. Only one pass runs at a time, and this kind may wait long.
func (r *runner) observeRegions(st *shard.State, g *shard.OutletView, now time.Time) (h regionHealth) {
	if r.e.c.AwaitRegion != nil {
		h.topics, h.frozen = RestatedTopics(g), frozenTopics(g)
	}
	if h.topics != nil || h.frozen != nil {
		h.members = r.otherRegions(st)
		r.restating.since = cmp.Or(r.restating.since, now)
		if now.Sub(r.restating.since) >= timing.Unreachable { // a new leader has not heard from anyone yet
			h.silent = r.peers().Silent(timing.Unreachable)
		}
	}
	if x := r.pass.restating(); x != nil {
		current := slices.ContainsFunc(h.ready(g), func(y outbox.Restatement) bool { return y.Asked == x.Asked })
		if !current || g.Outbox.PassDue() || h.obsolete(*x) {
			r.dropPass()
		}
	}
	return h
}

// obsolete reports whether a restatement's region or topic has been removed.
func (h regionHealth) obsolete(x outbox.Restatement) bool {
	topics := h.topics
	if x.Frozen {
		topics = h.frozen
	}
	return !slices.Contains(h.members, x.Region) || !slices.Contains(topics, x.Topic)
}

// unavailable reports whether a restatement waits for its region. An outage also lasts while only that region's Kafka is down.
func (h regionHealth) unavailable(g *shard.OutletView, x outbox.Restatement) bool {
	return slices.Contains(h.silent, x.Region) || (x.Outage && g.AbsentSources(x.Region) > 0)
}

// ready lists the restatements that may have a pass now. Moved groups go first, since the other passes read whole topics.
func (h regionHealth) ready(g *shard.OutletView) []outbox.Restatement {
	all := lists.Filter(g.Outbox.Restatements, func(x outbox.Restatement) bool { return !h.unavailable(g, x) })
	if moves := lists.Filter(all, outbox.Restatement.Moved); len(moves) > 0 {
		return moves
	}
	return all
}

// unrecordedOutage returns the restatement for an outage that the outbox does not know yet, or nil.
func (s *situation) unrecordedOutage() *outbox.Restatement {
	if !deletesRows(s.g.Spec) {
		return nil
	}
	for _, region := range s.regions.members {
		for _, topic := range s.regions.topics {
			x := outbox.Restatement{Region: region, Topic: topic, Outage: true}
			recorded := func(y outbox.Restatement) bool { return x.SameSubject(y) && !y.Confirming }
			if s.regions.unavailable(s.g, x) && !slices.ContainsFunc(s.g.Outbox.Restatements, recorded) {
				return new(x)
			}
		}
	}
	return nil
}

// restatementStep returns what the restatements need next, while no repair is due.
func (s *situation) restatementStep() action {
	pending := s.g.Outbox.Restatements
	if x, found := lists.Find(pending, s.regions.obsolete); found {
		return action{verb: skipRestatement, restatement: new(x)}
	}
	ready := s.regions.ready(s.g)
	switch {
	case len(ready) > 0 && !s.now.Before(s.restating.retryAt):
		return action{verb: beginRestatement, restatement: &ready[s.restating.failures%len(ready)]}
	case len(pending) > 0:
		return action{verb: wait, pause: othersEvery}
	case len(s.regions.members) > 0 && deletesRows(s.g.Spec): // silence does not wake the runner
		return action{verb: wait, pause: timing.Unreachable}
	}
	return action{verb: wait, pause: checkEvery}
}

// restating returns the restatement that a pass is for. It is nil for a repair's pass, and for none.
func (p *pass) restating() *outbox.Restatement {
	if p == nil {
		return nil
	}
	return p.restatement
}

func (r *runner) askRestatement(ctx context.Context, st *shard.State, x *outbox.Restatement) error {
	err := r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairRestate, Restatement: *x})
	if err == nil {
		r.logger.Info("a region is unavailable: keys that only it deletes will be restated when it returns", "job", r.job, "topic", x.Topic, "region", x.Region)
	}
	return err
}

func (r *runner) beginRestatement(ctx context.Context, st *shard.State, g *shard.OutletView, x *outbox.Restatement) {
	p := newPass(r.newSinkDiff(st, g, nil))
	p.restatement = x
	r.startPass(ctx, p, func(ctx context.Context) error {
		if x.Frozen {
			return p.diffFrozen(ctx, x)
		}
		return p.diffTails(ctx, x)
	})
}

// diffTails finds the keys to restate. It compares no values: once a key has a record after the consumer's position, the consumer
// follows this region's topic for that key, whichever region was ahead.
func (s *sinkDiff) diffTails(ctx context.Context, x *outbox.Restatement) error {
	e := s.r.e
	if err := e.c.AwaitRegion(ctx, x.Topic, x.Region); err != nil {
		return err
	}
	keys := repair.NewSorter(s.differences.Dir, repair.ByWindow, e.c.SinkMemory)
	defer keys.Close()
	const ours, theirs = repair.Version, repair.Retraction // any two kinds that sort in this order
	wanted := newNameSet(0)                                // spares sorting the records of all other keys
	addAs := func(kind repair.Kind) func(*repair.Entry) error {
		return func(held *repair.Entry) error {
			s.read.Add(1)
			if kind == theirs {
				wanted.add(held.Name)
			} else if !wanted.has(&held.Name) && !wanted.isFull() {
				return nil
			}
			return keys.Add(&repair.Entry{Name: held.Name, Kind: kind})
		}
	}
	place := uint32(placeOf(s.g, x.Topic))
	q := shard.SinkRead{Generation: s.g.ID, Outlet: s.r.sink, After: s.after, Tail: &shard.SinkTail{
		Reader: e.c.Replica.Config().Self, Topic: x.Topic, From: x.Theirs, Tombstones: x.Outage, Restated: x.Confirming && !x.Outage,
	}}
	err := s.r.peers().Held(ctx, x.Region, q, func(chunk []byte) error { return repair.DecodeHeld(chunk, addAs(theirs)) })
	if err != nil || s.read.Load() == 0 {
		return err
	}
	if err := e.c.Scans.ReadTail(ctx, e.readSpec(s.g, place), s.after, x.Ours, addAs(ours)); err != nil {
		return err
	}
	g := s.r.in(e.c.Replica.State())
	if g == nil {
		return nil
	}
	var written repair.Name
	return keys.Drain(func(key *repair.Entry) error {
		switch {
		case key.Kind == ours:
			written = key.Name
		case key.Equal(&written):
		case min(key.End, outbox.GlobalEnd) <= g.Outbox.Planned(): // a later window is still open in both regions
			return s.differences.Add(&repair.Entry{Name: key.Name, Intact: ^(uint64(1) << place)})
		}
		return ctx.Err()
	})
}

// endRestatement records a pass whose rows are committed, or schedules the retry of one that has failed.
func (r *runner) endRestatement(ctx context.Context, st *shard.State) error {
	p, x, progress := r.pass, r.pass.restatement, &r.restating
	r.dropPass()
	switch logger := r.logger.With("job", r.job, "topic", x.Topic, "region", x.Region); {
	case x.Outage && errors.Is(p.err, emit.ErrUnreadable): // for a group that is known to have moved, it keeps trying
		logger.Warn("an upsert topic can't be read, so consumers that came from the other region may keep stale rows: reload their copies", "error", phrases.ForLog(logger, p.err))
	case p.err != nil && x.Frozen:
		progress.fail(p.err, r.e.now().Add(p.took)) // each try reads whole topics
		if progress.failures%maxTries == 1 {
			logger.Warn("the topic may lack frozen rows, which can't be copied from the other region yet; this is retried", "error", phrases.ForLog(logger, p.err))
		}
		return nil
	case p.err != nil:
		progress.fail(p.err, r.e.now())
		if progress.failures%maxTries == 0 {
			logger.Warn("keys are not restated yet for consumers that came from the other region; this is retried", "error", phrases.ForLog(logger, p.err))
		}
		return nil
	case p.written > 0 && x.Frozen:
		logger.Info("copied frozen rows from the other region's topic", "written", p.written)
		r.orders.addCopies(p.written)
	case p.written > 0:
		logger.Info("restated keys for consumers that came from the other region", "read", p.read.Load(), "written", p.written)
	}
	progress.failures, progress.failure = 0, nil
	return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairRestated, Asked: x.Asked})
}

// fail counts a failure, and schedules the next try.
func (p *restating) fail(err error, from time.Time) {
	p.failures++
	p.failure = err
	p.retryAt = from.Add(min(time.Duration(p.failures)*othersEvery, maxPause))
}

// reported returns a restatement that operators are told of. Those for outages are left out, since nobody may need them.
func reported(o *outbox.State) (outbox.Restatement, bool) {
	return lists.Find(o.Restatements, func(x outbox.Restatement) bool { return !x.Outage })
}

// describe says what a restatement waits for.
func (p *restating) describe(x outbox.Restatement) string {
	text := fmt.Sprintf("consumers of topic %s that came from %s may have stale rows until both regions have caught up", x.Topic, x.Region)
	if x.Frozen {
		text = describeFrozen(x)
	}
	if p.failure != nil {
		text += ": " + p.failure.Error()
	}
	return text
}
