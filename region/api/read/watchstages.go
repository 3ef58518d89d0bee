package read

import (
	"maps"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard"
)

// errMissedRetractions ends a watch that has lost track of rows which vanished: reading all rows would not show them. Clients retry after its code.
var errMissedRetractions = status.Error(codes.Unavailable, "rows were deleted faster than the watch could report them: start the watch again")

// errOtherSinks ends a watch whose stage is replaced. Clients retry after its code.
var errOtherSinks = status.Error(codes.Unavailable, "the option `early` of the job's sinks has changed: start the watch again")

// replaced reports whether queries have gone over from the broadcast's stage to its preview, or back.
func (f *broadcast) replaced(g *shard.StageView) bool {
	return g.Plan.SendsEarly() != f.spec.Plan.SendsEarly() && g.ForQueries().Number() != f.stage
}

// watchable fails for the rows of a join, which no slot has, and for a stored input.
func watchable(stage *plan.Stage) error {
	if stage.Stored != nil {
		return status.Errorf(codes.InvalidArgument, "%s is a stored input, which can't be watched: query it, or read its topic with `watershed consume`", stage.Name)
	}
	if !stage.Needs().Pairs {
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "the stage %s is a join, which can't be watched: watch the stage after it, or the job", answer.StageLabel(stage))
}

// rowKeyOf returns the key of the rows that a changed slot gives to the broadcast's stage, if it gives any. f.mu is held.
func (f *broadcast) rowKeyOf(d *crdt.Delta) (key []byte, ok bool) {
	if f.spec.Groups == nil {
		return f.slots.UserKey(d.Slot.Key), true
	}
	group, err := rows.GroupOf(f.spec.Groups, d.Slot.Key, d.Cell)
	f.mu.all = f.mu.all || err != nil // a read of all rows reports it
	return group.Key, group.Records > 0
}

// dropsDeletes reports whether the broadcast follows a table whose deletes may have gone by the time that their rows are read.
func (f *broadcast) dropsDeletes() bool {
	return f.spec.Plan.DropsDeletes() && f.spec.Inputs[0].Table && plan.HasOwnTimes(&f.spec.Inputs[0])
}

// noteEmptied remembers the rows that may have vanished with a deleted slot. f.mu is held.
func (f *broadcast) noteEmptied(key []byte, from, to int64, mostBytes int) {
	for end := from; len(f.mu.emptied) == 0 || f.mu.keyBytes < mostBytes; end = f.window.NextEnd(end) {
		before := len(f.mu.emptied)
		f.mu.emptied[sentKey{end, string(key)}] = struct{}{}
		f.mu.keyBytes += (len(f.mu.emptied) - before) * (entryBytes + len(key))
		if end >= to {
			return
		}
	}
	f.mu.all = true
}

// vanished calls each with a hidden row for each of the emptied ones.
func vanished(g *shard.StageView, emptied map[sentKey]struct{}, each func(*rows.Row) error) error {
	if len(emptied) == 0 {
		return nil
	}
	nulls := make([]crdt.Value, len(g.Spec.ValueColumns()))
	for _, k := range slices.SortedFunc(maps.Keys(emptied), compareSent) {
		key, err := g.Spec.DecodeKey([]byte(k.key))
		if err != nil {
			return err
		}
		gone := &rows.Row{Start: g.Spec.Window.Start(k.end), End: k.end, Key: []byte(k.key), KeyValues: key, Values: nulls, Hidden: true,
			Complete: k.end <= g.Watermark}
		if err := each(gone); err != nil {
			return err
		}
	}
	return nil
}

func compareSent(a, b sentKey) int {
	return crdt.CompareSlots(crdt.Slot{Time: a.end, Key: []byte(a.key)}, crdt.Slot{Time: b.end, Key: []byte(b.key)})
}

// revise gives a row of a later stage the revision that it has in watches: the applied index, since the number of its rows may fall.
func revise(r *rows.Row, snap *shard.Snapshot, g *shard.StageView) {
	if g.Number() > 0 || g.Plan.Expires() {
		r.Revision = snap.Index
	}
}

// retractsUnsent reports whether the segment's hidden rows have all existed once. Then a watcher is told of them although it was not sent
// them, since it may have them from a query.
func (x *segment) retractsUnsent() bool {
	return x.spec.Aggregation().Having == nil && x.spec.Window.Kind != keyspace.Session
}

func copiesOf(g *shard.StageView) map[crdt.RegionID]uint32 {
	if g.Spec.IsFed() { // Feeds bring what an installed copy changes
		return nil
	}
	out := map[crdt.RegionID]uint32{}
	for _, region := range g.Origins() {
		out[region] = g.Copy(region)
	}
	return out
}
