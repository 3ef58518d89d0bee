package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// No shard can compute a frozen row again, so a topic that begins late or loses rows gets it from another region's topic. That is a
// restatement whose pass carries records instead of names; see DESIGN.md.

const (
	// frozenRows is the cause under which the copy is reported among the repairs.
	frozenRows = "frozen rows"
	// copyBytes is about how many bytes of records one batch copies.
	copyBytes = emit.BufferBytes
)

// GetsFrozenRows reports whether a sink that every region writes can get frozen rows from the others. A topic of appends can't: if its
// retention has removed a row, it would get that twice.
func GetsFrozenRows(sink sinks.Sink) bool {
	t := sinks.TraitsOf(sink)
	return t.Topic != "" && (t.Flat == nil || t.Flat.Upsert)
}

// frozenTopics lists an outlet's topics that get frozen rows from other regions.
func frozenTopics(g *shard.OutletView) (topics []string) {
	if !g.Plan.Freezes() || g.Regional() || !writesOwnTopics(g) || g.Spec.Window.Kind != keyspace.Global {
		return nil
	}
	for _, sink := range g.Plan.Emit.SinksOf(g.Outbox.Outlet) {
		if GetsFrozenRows(sink) {
			topics = append(topics, sinks.TraitsOf(sink).Topic)
		}
	}
	return topics
}

// comesLate reports whether a sink gets its first cursor when rows may be frozen already. An added region may not know that yet.
func (e *evidence) comesLate(g *shard.OutletView, added bool) bool {
	handedOff := len(e.legacy.own) > 0 && !e.unsure(g)
	return g.Plan.Freezes() && e.last == nil && !handedOff && (added || g.Expiring())
}

// askFrozen requests a copy from each other region, since any one of them may lack rows too. It cancels those from some regions.
func (r *runner) askFrozen(ctx context.Context, st *shard.State, g *shard.OutletView, without []crdt.RegionID) error {
	if r.e.c.AwaitRegion == nil {
		return nil
	}
	var steps []*outbox.Repair
	for _, x := range g.Outbox.Restatements {
		if x.Frozen && slices.Contains(without, x.Region) {
			steps = append(steps, &outbox.Repair{Step: outbox.RepairRestated, Asked: x.Asked})
		}
	}
	for _, topic := range frozenTopics(g) {
		r.restating = restating{since: r.restating.since} // the reason of an earlier failure may be gone
		for _, region := range r.otherRegionsBut(st, without) {
			steps = append(steps, &outbox.Repair{Step: outbox.RepairRestate, Restatement: outbox.Restatement{Region: region, Topic: topic, Frozen: true}})
		}
	}
	for _, c := range steps {
		if err := r.proposeRepair(ctx, st, c); err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) otherRegionsBut(st *shard.State, without []crdt.RegionID) []crdt.RegionID {
	return lists.Filter(r.otherRegions(st), func(region crdt.RegionID) bool { return !slices.Contains(without, region) })
}

// pendingCopy returns a restatement that has yet to copy frozen rows.
func pendingCopy(o *outbox.State) (outbox.Restatement, bool) {
	return lists.Find(o.Restatements, func(x outbox.Restatement) bool { return x.Frozen })
}

func describeFrozen(x outbox.Restatement) string {
	return fmt.Sprintf("topic %s is incomplete until its frozen rows are copied from %s; `watershed job repair --without %[2]s` gives that up", x.Topic, x.Region)
}

// withCopies holds back the end of an operator's repair until the copies that it has asked for are done, or can't go on.
func (r *runner) withCopies(report Report, o Order) Report {
	g := r.in(r.e.c.Replica.State())
	if g == nil || o.DryRun || report.State != Done {
		return report
	}
	x, pending := pendingCopy(&g.Outbox)
	if !pending {
		return r.order(o) // with all that was copied
	}
	report.State, report.Detail = Running, describeFrozen(x)
	failure := r.report.Load().restateFailure
	if r.isSilent(x.Region) {
		failure = errAway
	}
	if failure != nil {
		report.State, report.Detail = Waiting, frozenError(x.Topic, x.Region, failure).Error()
	}
	return report
}

var errAway = errors.New("the region does not respond")

func (r *runner) isSilent(region crdt.RegionID) bool {
	return slices.Contains(r.peers().Silent(timing.Unreachable), region)
}

func frozenError(topic string, region crdt.RegionID, err error) error {
	return &regionError{region, fmt.Errorf("topic %s may be incomplete without the frozen rows there: %w", topic, err)}
}

// heldFrozen serves another region's lacking. It answers only when that region has caught up with what was read. A row that its topic
// still lacks then is one that it will never write.
func (e *Emission) heldFrozen(ctx context.Context, g *shard.OutletView, tail *shard.SinkTail, see func(*repair.Entry) error) error {
	place := placeOf(g, tail.Topic)
	if e.c.AwaitRegion == nil || place < 0 {
		return fmt.Errorf("job %s has no sink for topic %.100q in the other region: check whether the job was just changed", g.Name, tail.Topic)
	}
	last := repair.NewSorter(e.c.Scans.Dir, repair.ByName, e.c.SinkMemory)
	defer last.Close()
	err := e.c.Scans.ReadRecords(ctx, e.readSpec(g, uint32(place)), func(held *repair.Entry) error {
		if !tail.Records {
			held.Flags, held.Record = held.Flags&^repair.Recorded, nil
		}
		return last.Add(held)
	})
	if err == nil {
		err = e.awaitReader(ctx, tail)
	}
	if err != nil {
		return err
	}
	return last.Drain(func(held *repair.Entry) error {
		if held.Kind != repair.Version {
			return nil
		}
		return see(held)
	})
}

// lacking calls see, in order, with each row that some regions have in a topic, and of whose key this region's topic has no record.
func (s *sinkDiff) lacking(ctx context.Context, tail shard.SinkTail, regions []crdt.RegionID, see func(*repair.Entry) error) error {
	e := s.r.e
	all := repair.NewSorter(s.differences.Dir, repair.ByWindow, e.c.SinkMemory)
	defer all.Close()
	const ours, theirs = repair.Version, repair.Retraction // any two kinds that sort in this order
	tail.Reader, tail.Frozen = e.c.Replica.Config().Self, true
	q := shard.SinkRead{Generation: s.g.ID, Outlet: s.r.sink, Tail: &tail}
	for _, region := range regions {
		err := s.r.peers().Held(ctx, region, q, func(chunk []byte) error {
			return repair.DecodeHeld(chunk, func(held *repair.Entry) error {
				held.Kind = theirs
				return all.Add(held)
			})
		})
		if err != nil {
			return frozenError(tail.Topic, region, err)
		}
	}
	err := e.c.Scans.ReadRecords(ctx, e.readSpec(s.g, uint32(placeOf(s.g, tail.Topic))), func(held *repair.Entry) error {
		return all.Add(&repair.Entry{Name: held.Name, Kind: ours})
	})
	if err != nil {
		return err
	}
	var written repair.Name
	return all.Drain(func(held *repair.Entry) error {
		switch {
		case held.Kind == ours:
			written = held.Name
		case !held.Equal(&written) && holds(s.g, &held.Name):
			return see(held)
		}
		return ctx.Err()
	})
}

// diffFrozen finds the rows to copy. Most topics lack none, so records cross the link only after their keys have shown a need.
func (s *sinkDiff) diffFrozen(ctx context.Context, x *outbox.Restatement) error {
	from := []crdt.RegionID{x.Region}
	err := s.lacking(ctx, shard.SinkTail{Topic: x.Topic}, from, func(*repair.Entry) error {
		s.tally[repair.Missing]++
		return nil
	})
	if err != nil || s.tally[repair.Missing] == 0 {
		return err
	}
	return s.lacking(ctx, shard.SinkTail{Topic: x.Topic, Records: true}, from, s.differences.Add)
}

// countFrozen adds to a dry run the rows that a repair would copy.
func (s *sinkDiff) countFrozen(ctx context.Context, st *shard.State, without []crdt.RegionID) error {
	regions := s.r.otherRegionsBut(st, without)
	if s.r.e.c.AwaitRegion == nil || len(regions) == 0 {
		return nil
	}
	unfrozen := s.tally[repair.Missing] // the other regions have these too
	var lacking uint64
	for _, topic := range frozenTopics(s.g) {
		if away, found := lists.Find(regions, s.r.isSilent); found {
			return frozenError(topic, away, errAway)
		}
		err := s.lacking(ctx, shard.SinkTail{Topic: topic}, regions, func(held *repair.Entry) error {
			if lacking++; unfrozen > 0 { // it has its examples
				return nil
			}
			return s.found(&held.Name, repair.Missing)
		})
		if err != nil {
			return err
		}
	}
	s.tally[repair.Missing] = max(unfrozen, lacking)
	return nil
}

// copyFrozen ends a batch with the next page of a pass that copies frozen rows. A failure ends the pass, since a record that the topic
// can't take must not hold up new rows.
func (w *writer) copyFrozen(snap *shard.Snapshot, p *pass) (err error) {
	defer func() {
		if err != nil {
			p.err, p.left = err, nil
		}
	}()
	if p.page.copies == nil { // else it is that of an earlier try
		p.page.copies, err = nextCopies(w.g, p.left)
		if err != nil {
			return err
		}
	}
	due, err := w.withoutLive(snap, lists.Filter(p.page.copies, func(h emit.Held) bool {
		name := nameOf(&h.Row)
		return holds(w.g, &name) && !p.sent.has(&name)
	}))
	if err != nil {
		return err
	}
	if len(due) > 0 {
		err = w.outlet.WriteWith(func(sink transaction.Sink[rows.Row, string]) error {
			return sink.(emit.Copier).Copy(w.ctx, placeOf(w.g, p.restatement.Topic), due)
		})
	}
	if err != nil {
		return fmt.Errorf("copy frozen rows: %w", err)
	}
	w.sent += len(due)
	p.page.rows, p.page.reaches, p.page.batch = len(due), p.reached, w.cursor
	if !p.left.More() {
		p.page.reaches = crdt.MaxTime
	}
	return nil
}

// nextCopies takes a page of differences.
func nextCopies(g *shard.OutletView, left *repair.Run) (page []emit.Held, _ error) {
	mask := rowid.NewMask(g.Spec, g.Secret)
	for size := 0; left.More() && len(page) < batchRows && size < copyBytes; {
		e, err := left.Next()
		if err != nil {
			return nil, err
		}
		values, err := g.Spec.DecodeKey(e.Key)
		if err != nil {
			return nil, fmt.Errorf("decode the key %x of a row in another region's topic: %w", e.Key, err)
		}
		row := rows.Row{Start: e.Start, End: e.End, Key: e.Key, KeyValues: values, Revision: e.Revision, Complete: e.Flags&repair.Final != 0}
		row.KeyValues = mask.Key(&row)
		page = append(page, emit.Held{Row: row, Epoch: e.Epoch, Record: e.Record})
		size += len(e.Record)
	}
	return page, nil
}

// withoutLive leaves out the keys whose rows batches write. A key may have come again since its row froze, and the copy is older then.
func (w *writer) withoutLive(snap *shard.Snapshot, copies []emit.Held) ([]emit.Held, error) {
	if len(copies) == 0 {
		return nil, nil
	}
	live := map[string]bool{}
	keys := lists.Map(copies, func(h emit.Held) []byte { return h.Key })
	err := snap.RowsOfKeys(w.g.StageView, keys, rows.Everything(), func(row *rows.Row) error {
		live[string(row.Key)] = !w.g.Frozen(row)
		return nil
	})
	return lists.Filter(copies, func(h emit.Held) bool { return !live[string(h.Key)] }), err
}
