package outbox

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// changeMarks take the place of dirty rows in feeders, and wherever HasMarks says so. They are written blindly, and no
// memory holds them, so any number fits. They lie in two halves: a plan seals one, and its end deletes that as a range.
type changeMarks struct {
	sealed, open tally
	half         byte // that is open
	points       byte // which of two records has the points of the last batch
	// The indexes of the last mark, of the last one whose change points can't undo, and of the last sweep of a table.
	latest, altered, swept uint64
	// sent is the index up to which all marks are dealt with, and view that of the view which the last batch has read.
	sent, view uint64
}

// tally sums up the marks of a half. A mark counts each time that it is written.
type tally struct {
	count  int
	oldest int64 // window end
}

func (t tally) with(o tally) tally {
	switch {
	case o.count == 0:
		return t
	case t.count == 0:
		return o
	}
	return tally{t.count + o.count, min(t.oldest, o.oldest)}
}

// What follows the outlet in the names of its records. A mark's name goes on as that of a dirty row, and it has the same value.
const (
	marksRecords  = 0 // and 1, by half
	pointsRecords = 2 // and 3
	behindRecord  = 4
	birthsRecords = 5 // and 6
)

// records returns what the names of the outbox's marks and further records begin with, followed by a kind of them if one is given.
func (o *State) records(id crdt.GenerationID, kind ...byte) []byte {
	hash := o.hash()
	return keyspace.MetaKey([]byte{marksPrefix}, id[:], hash[:8], kind)
}

// Dirty returns how many of the Pending rows count against MaxDirty.
func (o *State) Dirty() int { return o.Pending - o.marks.sealed.count - o.marks.open.count }

// LastView returns the index of the view that the last batch has read. It is 0 for a sink that has no marks.
func (o *State) LastView() uint64 {
	if o.Feeds > 0 {
		return o.Base
	}
	return o.marks.view
}

// SentChanges reports whether all changes up to an index have been sent, in the windows that the cursors have passed.
func (o *State) SentChanges(index uint64) bool {
	if o.Feeds > 0 && o.Fed == (Cursor{}) { // its next round replaces everything
		return false
	}
	return o.Pending == 0 || (o.Dirty() == 0 && o.marks.sent >= index)
}

// OnlyGrown reports whether all that has changed since the last batch is records that the points tell from the earlier ones.
func (o *State) OnlyGrown() bool { return o.marks.altered <= o.marks.sent && o.Dirty() == 0 }

// OnlyGrownSincePlan is OnlyGrown for what has changed since the open plan.
func (o *State) OnlyGrownSincePlan() bool { return o.marks.altered <= o.Open.Index }

// MarkedSincePlan reports whether a row has changed since the open plan.
func (o *State) MarkedSincePlan() bool { return o.marks.latest > o.Open.Index }

// SweptAfter reports whether a table has got a sweep since the last batch, and so after which index.
func (o *State) SweptAfter() (index uint64, swept bool) {
	return o.marks.sent, o.Pending > 0 && o.marks.swept > o.marks.sent
}

func (s *Step) marking() bool {
	return s.Feeds > 0 || HasMarks(s.Stage, s.Outlet, s.Delivery)
}

// HasMarks reports whether the outbox of a sink has marks in place of dirty rows. Only dirty rows can be handed
// over, so an owner keeps those where it can. They may overflow, which would repeat appended rows.
func HasMarks(stage *plan.Stage, outlet string, d plan.Delivery) bool {
	return Sweeps(stage) || d.Compared || (d.ByRow && (d.Once || stage.Plan.Emit.FromEveryRegion(outlet)))
}

// mark stores a mark whose first window has an end.
func (s *Step) mark(k window, end int64) {
	var head [endSize]byte
	s.markNames().Add(appendTime(head[:0], k.end), []byte(k.key))
	s.count(tally{1, end})
}

// markNames returns the list that takes the names of the command's marks.
func (s *Step) markNames() *keyspace.Names {
	if s.markPrefix == nil {
		s.markPrefix = s.records(s.Generation, marksRecords+s.marks.half)
		s.markValue = binary.AppendUvarint(nil, s.Index)
	}
	return s.Marks(s.markPrefix, s.markValue)
}

func (s *Step) count(added tally) {
	s.marks.open = s.marks.open.with(added)
	s.marks.latest = s.Index
	all := tally{s.Pending, s.Oldest}.with(added)
	s.Pending, s.Oldest = all.count, all.oldest
}

// touchSweep notes that any row of a table may be void: in the global window, or in a lookup from the time of a truncate on.
func (s *Step) touchSweep(slot crdt.Slot) {
	first := int64(GlobalEnd)
	if key, ok := rows.TruncateIn(slot); ok && s.Stage.Source().Needs().Versions {
		first = s.Stage.Source().Window.NextEnd(max(key.Since, s.Horizon))
	}
	switch {
	case s.Planned() < first:
	case s.marking():
		s.marks.swept = s.Index
		s.marks.altered = s.Index
		s.count(tally{1, first})
	default:
		s.Rewind(below(first))
	}
}

// sealMarks is a part of every plan. If a cancelled one has left its half sealed, both halves have marks of this one.
func (s *Step) sealMarks() {
	if !s.marking() {
		return
	}
	m := &s.marks
	if m.sealed.count == 0 && m.open.count > 0 {
		m.sealed, m.open = m.open, tally{}
		m.half ^= 1
	}
	if source := s.Stage.Source(); source.Needs().Pairs && source.ReadsTopics() {
		value := catalog.AppendSourcePoints(binary.AppendUvarint(nil, s.Index), s.Sources.SourcePoints())
		s.Set(s.records(s.Generation, pointsRecords+(m.points^1)), value)
	}
}

// clearMarks notes a batch that has read a view, and has dealt with the marks up to an index, which is not below its plan's.
func (s *Step) clearMarks(sent, view uint64) {
	if !s.marking() {
		return
	}
	m := &s.marks
	m.sent, m.view = sent, view
	m.points ^= 1
	s.wipeMarks(m.latest <= sent)
}

// wipeMarks removes the sealed marks, or all.
func (s *Step) wipeMarks(all bool) {
	wipe := func(t *tally, half byte) {
		if t.count > 0 {
			s.Wipe(keyspace.PrefixRange(s.records(s.Generation, marksRecords+half)))
			if s.notesBirths() {
				s.Wipe(keyspace.PrefixRange(s.records(s.Generation, birthsRecords+half)))
			}
		}
		*t = tally{}
	}
	wipe(&s.marks.sealed, s.marks.half^1)
	if all {
		wipe(&s.marks.open, s.marks.half)
	}
}

// SentPoints returns the points at which the last batch has read a join, if they are known.
func (o *State) SentPoints(view *keyspace.View, id crdt.GenerationID) ([]crdt.SourcePoint, bool, error) {
	return readPoints(view, o.records(id, pointsRecords+o.marks.points), o.marks.sent)
}

// PlannedPoints returns the points of the open plan, if it reads a join.
func (o *State) PlannedPoints(view *keyspace.View, id crdt.GenerationID) ([]crdt.SourcePoint, error) {
	points, _, err := readPoints(view, o.records(id, pointsRecords+(o.marks.points^1)), o.Open.Index)
	return points, err
}

// readPoints returns the points in a record, if they are those of an index.
func readPoints(view *keyspace.View, key []byte, index uint64) (points []crdt.SourcePoint, ok bool, err error) {
	err = readRecord(view, key, func(r *catalog.Reader) {
		ok = r.Uvarint() == index
		points = r.SourcePoints()
	})
	return points, ok, err
}

// readRecord calls read with a stored record, if there is one.
func readRecord(view *keyspace.View, key []byte, read func(*catalog.Reader)) error {
	value, ok, err := view.Get(key)
	if !ok {
		return err
	}
	r := &catalog.Reader{Reader: wire.Reader{B: value}}
	read(r)
	if err := r.Done(); err != nil {
		return fmt.Errorf("%w: a record of a sink's pending output: %w", catalog.ErrState, err)
	}
	return nil
}

func (m *changeMarks) append(b []byte) []byte {
	for _, t := range [...]tally{m.sealed, m.open} {
		b = binary.AppendVarint(binary.AppendUvarint(b, uint64(t.count)), t.oldest)
	}
	return wire.AppendNumbers(append(b, m.half, m.points), m.latest, m.altered, m.swept, m.sent, m.view)
}

func readChangeMarks(r *catalog.Reader) changeMarks {
	half := func() tally { return tally{int(r.UvarintTo(1 << 60)), r.Varint()} }
	return changeMarks{sealed: half(), open: half(), half: byte(r.UvarintTo(1)), points: byte(r.UvarintTo(1)),
		latest: r.Uvarint(), altered: r.Uvarint(), swept: r.Uvarint(), sent: r.Uvarint(), view: r.Uvarint()}
}
