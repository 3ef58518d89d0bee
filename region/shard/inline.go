package shard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
	"github.com/watershed-db/watershed/region/shard/changecache"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A small change of a global stage whose rows stay on the shard is fed inline: the command that makes it also writes the next stage's slots,
// as the feeder's round would have. Every replica computes the rows, and none waits for a commit. Whatever is large or unusual is marked
// for the feeder instead.
//
// Replicas must agree on which of both happens. So the rules and bounds of this file, and what the readers ask of the change cache, change only
// with a format.
const (
	// MaxInlineSlots bounds the slots of one stage that such a command changes. Beyond that, a round costs less than computing on each replica.
	MaxInlineSlots = 256
	// MaxInlineRows bounds the rows that they withdraw and add.
	MaxInlineRows = 2048
	// maxInlineBytes bounds what these give the next stage.
	maxInlineBytes = 1 << 20
)

var errNotInline = errors.New("a change is left to the stage's feeder (not a failure)")

// feedsInline reports whether an edge of a job on so many shards may be fed inline.
func feedsInline(p *plan.Plan, e plan.Edge, shards int) bool {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	switch {
	case p.Consistent || p.Expires() || p.HoldsRows() || to.IsPreview() || p.FlowOf(e.Number).Every > 0:
		return false
	case p.Detours(e): // most changes leave the other shards' subscriptions alone
		return to.IsIndex() && from.Virtual == nil && changecache.Suits(from)
	case !changecache.Suits(from) || to.Window.Kind != keyspace.Global || to.Computed != nil || to.PeakFilterOf(e.Input) != nil:
		return false
	case from.Needs().Pairs && (from.Join().On != nil || from.Join().Range != nil) && (from.Bundles(0) || from.Bundles(1)):
		return false // a few bundles may make millions of pairs that are no rows
	}
	return shards == 1 || p.Stays(e)
}

// FeedsInline reports whether small changes take an edge of a generation without its feeder.
func (g *Generation) FeedsInline(edge int) bool { return edge > 0 && g.edges[edge-1].inline }

// feedInline ends a command. It deals with the changes that touch has left to it, in the order of the stages.
func (a *applier) feedInline() {
	if len(a.change.touched) == 0 {
		return
	}
	for _, g := range byID(a.edited) {
		for number := 1; number <= len(g.edges); number++ {
			if g.FeedsInline(number) {
				a.feedOrMark(g, g.Edge(number))
			}
		}
	}
}

func (a *applier) feedOrMark(g *Generation, e plan.Edge) {
	var changed []crdt.Delta
	for _, t := range a.change.touched {
		switch {
		case t.stage != stageID{g.ID, e.From}:
		case changed == nil:
			changed = t.deltas
		default:
			changed = slices.Concat(changed, t.deltas)
		}
	}
	box := g.outboxes.Find(FeederOutlet(e.Number))
	if len(changed) == 0 || box == nil {
		return
	}
	if slices.ContainsFunc(changed, func(d crdt.Delta) bool { return d.Slot.Time == rows.SweepsTime }) {
		changed = slices.SortedStableFunc(slices.Values(changed), func(x, y crdt.Delta) int { return cmp.Compare(x.Slot.Time, y.Slot.Time) })
	} else if len(changed) <= MaxInlineSlots && a.isFedUpToDate(g, e, box) {
		switch err := a.feedChanges(g, e, changed); {
		case err == nil:
			a.outbox(g, box).FedInline()
			return
		case !errors.Is(err, errNotInline):
			a.Fail(fmt.Errorf("pass a change on to the job's next stage: %w", err))
		}
	}
	step := a.outbox(g, box)
	a.mark(g, e.From, step, changed)
	if g.Stage(e.From).Fed() {
		step.OpenEagerly(changed)
	}
}

// isFedUpToDate reports whether an edge has brought exactly the rows that its stage had before the command, and no round is under way.
func (a *applier) isFedUpToDate(g *Generation, e plan.Edge, box *outbox.State) bool {
	from, held := g.Stage(e.From), &g.edges[e.Number-1]
	isIdle := box.Open == nil && box.Pending == 0 && box.Fed.To == outbox.GlobalEnd
	own := &held.parts[g.Shards.Index(a.cfg.Shard)] // only the feeder finds out when its rows are no longer withheld
	return isIdle && own.cursor == box.Fed && !own.withheld.Any && !held.stale && from.Fed() && !from.HoldsPartial()
}

// feedChanges writes what some changed slots do to the next stage. It writes nothing if it fails.
func (a *applier) feedChanges(g *Generation, e plan.Edge, changed []crdt.Delta) error {
	if truncated, err := g.Stage(e.From).isTruncated(a.View); truncated || err != nil {
		return cmp.Or(err, errNotInline)
	}
	feed, err := a.feedOf(g, e, changed)
	if err != nil {
		return err
	}
	p, to := g.edges[e.Number-1].parts[feed.From], g.Stage(e.To)
	edit, err := a.editStage(to, &feed, max(g.fedTo(e.To).horizon, p.horizon))
	if errors.Is(err, errNotHeld) {
		return errNotInline
	}
	if err != nil {
		return err
	}
	p.progress = g.edges[e.Number-1].link.after(&feed, p.horizon)
	p.rows += rowsIn(feed.Deltas, to.Spec.Sorts)
	in := intake{applier: a}
	in.setPart(g, e.Number, feed.From, p)
	g.edges[e.Number-1].addUp()
	if written := a.writeEdit(g, e, edit); len(written) > 0 {
		a.change.inline = append(a.change.inline, touched{stage: stageID{g.ID, e.To}, deltas: written})
	}
	return nil
}

// feedOf returns the Feed that a round would make of some changed slots. It keeps the last round's cursor.
func (a *applier) feedOf(g *Generation, e plan.Edge, changed []crdt.Delta) (feed Feed, err error) {
	from := g.For(FeederOutlet(e.Number))
	feed = Feed{Generation: g.ID, Edge: e.Number, From: g.Shards.Index(a.cfg.Shard), Cursor: from.Outbox.Fed,
		Watermark: from.Watermark, Settled: crdt.MinTime, Ahead: true, PartialWatermark: from.Partial}
	command := changecache.Command{After: a.before.Index, Index: a.index, Writes: a.carried(g.ID)}
	stage := changecache.Stage{Spec: from.Spec, Time: crdt.MaxTime, Copies: from.copies()}
	pass := a.ChangeCache(from).BeginWithin(stage, changecache.State{Index: a.before.Index, View: a.View}, command)

	r := newInlineRound(a, from, pass)
	var marks outbox.MarkList
	marks.Add(from.Spec, changed, outbox.GlobalEnd)
	err = a.st.pagesOf(from.StageView, outbox.GlobalEnd, r.compare).ReadList(&marks)
	if failed := pass.End(); failed != nil {
		return feed, failed
	}
	r.relay.Settle()
	feed.Deltas, feed.Subtract = r.relay.Drain(feed.From), r.relay.DrainWithdrawn(feed.From)
	if err != nil || r.unusual || (len(feed.Subtract) > 0 && !r.relay.Subtracts()) { // the feeder meets the same error, and reports it
		return feed, errNotInline
	}
	return feed, nil
}

// inlineRound gives a relay the rows that a command changes. It reads only through the change cache.
type inlineRound struct {
	stage         *StageView
	before, after changecache.Side
	prefix        func() *rows.Prefix // the records that a join had before
	span          rows.Span
	relay         *relay.Relay
	rows          int
	unusual       bool // a row is for another shard, or has a flaw that the feeder has to report
}

func newInlineRound(a *applier, from *OutletView, pass *changecache.Pass) *inlineRound {
	own := from.Shards.Index(a.cfg.Shard)
	r := &inlineRound{stage: from.StageView, span: rows.Everything(), relay: relay.New(from.Plan, from.Edge(from.Outbox.Feeds), own, from.Shards.Count)}
	r.before, _ = pass.At(a.before.Index)
	r.after, _ = pass.At(a.index)
	r.prefix = func() *rows.Prefix { return from.at(a.before.Generation(from.ID).SourcePoints()).upTo }

	r.span.EmptyKey = from.Shards.Of(nil) == a.cfg.Shard
	r.span.Lenient = a.st.isLenient()
	r.span.Caveat = func(rows.Caveat, int64) { r.unusual = true }
	r.span.LeftOut = func([]byte, int64, error) { r.unusual = true }
	r.span.Derived = func(_ []byte, _ int64, failure error) { r.unusual = r.unusual || failure != nil }
	r.relay.LeftOut = func(*rows.Row, string) { r.unusual = true }
	r.relay.Withheld = func(rows.Withheld) { r.unusual = true }
	if a.st.Format >= format.Newest || from.Spec.Needs().Pairs {
		r.span.Withheld = r.relay.Withheld
	}
	r.relay.Wants = func(to keyspace.ShardID, _ crdt.Slot) bool {
		r.unusual = r.unusual || to != own
		return true
	}
	return r
}

// compare is Snapshot.Changes for the command.
func (r *inlineRound) compare(marks []rows.ChangeMark) error {
	to := rows.Changes{Withdraw: r.counted(r.relay.Withdraw), Add: r.counted(r.relay.Add), Settle: func() error { return nil }}
	if !r.stage.Spec.Needs().Pairs {
		if err := r.rowsOf(r.before, marks, to.Withdraw); err != nil {
			return err
		}
		return r.rowsOf(r.after, marks, to.Add)
	}
	noStore := func() ([]rows.Cursor, error) { return nil, errNotInline }
	reader := join.NewReader(r.stage.Spec, noStore, nil)
	return reader.Changes(rows.Past{Prefix: r.prefix(), Store: noStore, Before: r.before.Recall(), After: r.after.Recall()}, marks, r.span, to)
}

func (r *inlineRound) rowsOf(side changecache.Side, marks []rows.ChangeMark, each func(*rows.Row) error) error {
	slots, left := side.Split(keysOf(marks))
	if len(left) > 0 {
		return errNotInline
	}
	return rows.NewMaker(r.stage.Spec).Rows(r.span, slots, each)
}

func (r *inlineRound) counted(give func(*rows.Row)) func(*rows.Row) error {
	return rows.Lend(func(row *rows.Row) error {
		give(row)
		r.rows++
		if r.unusual || r.rows > MaxInlineRows || r.relay.Given() > maxInlineBytes {
			return errNotInline
		}
		return nil
	})
}
