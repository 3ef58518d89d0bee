package outbox

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// GlobalEnd stands for the end of a global window with a trigger, in cursors and dirty rows. A cursor below it says that all rows are to
// be sent, and one at it that only the dirty ones are.
const GlobalEnd = crdt.MaxTime - 1

// LastEnd returns the end of the last window that is to be sent at a watermark; crdt.MinTime where there is none.
func LastEnd(stage *plan.Stage, watermark int64) int64 {
	switch {
	case stage.Trigger.Set():
		return GlobalEnd
	case watermark == crdt.MaxTime:
		return crdt.MinTime
	case stage.Window.Kind == keyspace.Session: // one can end at any time
		return watermark
	}
	return stage.Window.LastEnd(watermark)
}

// SpanOf returns the rows of the windows that end in (from, to], as an outbox names ends.
func SpanOf(from, to int64) rows.Span {
	if to == GlobalEnd {
		return rows.Everything()
	}
	return rows.Span{From: from, To: to}
}

// startSize is the size of a session's start in the key of its dirty row.
const startSize = 8

// MaxDirtyKey bounds the Key of a DirtyRow.
const MaxDirtyKey = keyspace.MaxUserKey + startSize

// DirtyRowOf returns the dirty row of a job's row, with a copy of its Key.
func DirtyRowOf(stage *plan.Stage, row *rows.Row) DirtyRow {
	if stage.Window.Kind == keyspace.Session {
		return DirtyRow{End: row.End, Key: sessionKey(row.Key, row.Start)}
	}
	return DirtyRow{End: min(row.End, GlobalEnd), Key: append([]byte{}, row.Key...)}
}

// sessionKey returns the Key of a session's dirty row. Later starts sort first, so a session comes after those that it has swallowed.
func sessionKey(key []byte, start int64) []byte {
	return binary.BigEndian.AppendUint64(key[:len(key):len(key)], uint64(^start)^1<<63)
}

// Session decodes the Key of a session's dirty row. It returns false if the key is too short.
func (m DirtyRow) Session() (key []byte, start int64, ok bool) {
	n := len(m.Key) - startSize
	if n < 0 {
		return nil, 0, false
	}
	return m.Key[:n], ^int64(binary.BigEndian.Uint64(m.Key[n:]) ^ 1<<63), true
}

// Touch marks the rows that deltas change and that were planned or sent already. stored finds the cells before the change; only
// sessions and global windows ask it, and its errors are the only ones.
func (s *Step) Touch(deltas []crdt.Delta, stored keyspace.Lookup) error {
	if first := slices.IndexFunc(deltas, isSweep); first >= 0 { // events come before them
		for _, d := range lists.Filter(deltas, isSweep) {
			s.touchSweep(d.Slot)
		}
		// The walk after a sweep finds the other slots too, unless they may be gone by then, or are in windows.
		if first == 0 && !s.Stage.Plan.Expires() && s.Stage.Source().Window.Kind == keyspace.Global {
			return nil
		}
		deltas = slices.DeleteFunc(slices.Clone(deltas), isSweep)
	}
	if marksSlots(s.Stage.Source()) && s.marking() {
		s.markSlots(deltas)
		return nil
	}
	if s.unplanned(deltas) {
		return nil
	}
	deltas = byUserKey(s.Stage.Source(), deltas)
	switch {
	case s.Stage.Window.Kind == keyspace.Session:
		return s.touchSessions(deltas, stored)
	case s.Stage.Window.Kind == keyspace.Global && (s.Feeds > 0 || Sweeps(s.Stage)): // every change counts
		s.markGlobal(deltas)
		return nil
	case s.Stage.Trigger.Set():
		return s.touchGlobal(deltas, stored)
	}
	for i := range deltas {
		s.touchWindows(deltas[i].Slot)
	}
	return nil
}

func isSweep(d crdt.Delta) bool { return d.Slot.Time == rows.SweepsTime }

// unplanned reports whether the times of some deltas alone show that no planned window reads them. That is the rule, unless they are late.
func (s *Step) unplanned(deltas []crdt.Delta) bool {
	w, planned := &s.Stage.Window, s.Planned()
	if w.Kind == keyspace.Session || w.Kind == keyspace.Global || s.Stage.Trigger.Set() {
		return false
	}
	for i := range deltas {
		if first, _ := w.Windows(deltas[i].Slot.Time, deltas[i].Slot.Class); first <= planned {
			return false
		}
	}
	return true
}

// byUserKey returns deltas under the keys that dirty rows name. It gives each such slot once, except to sessions, which need every time.
func byUserKey(stage *plan.Stage, deltas []crdt.Delta) []crdt.Delta {
	keys := stage.Keys()
	if !keys.Grouped && !keys.Dated && !keys.Parts {
		return deltas
	}
	out := make([]crdt.Delta, 0, len(deltas))
	for _, d := range deltas {
		d.Slot.Key = keys.UserKey(d.Slot.Key)
		if n := len(out); n == 0 || stage.Window.Kind == keyspace.Session || crdt.CompareSlots(out[n-1].Slot, d.Slot) != 0 {
			out = append(out, d)
		}
	}
	return out
}

func (s *Step) touchWindows(slot crdt.Slot) {
	w, planned := &s.Stage.Window, s.Planned()
	for end, last := w.Windows(slot.Time, slot.Class); end <= planned; end = w.NextEnd(end) {
		if end > s.Horizon {
			s.markDirty(window{end, string(slot.Key)})
		}
		if end >= last {
			return
		}
	}
}

// markGlobal is TouchKeys for the keys of some deltas.
func (s *Step) markGlobal(deltas []crdt.Delta) {
	s.TouchKeys(func(yield func([]byte) bool) {
		for i := range deltas {
			if !yield(deltas[i].Slot.Key) {
				return
			}
		}
	})
}

func (s *Step) touchGlobal(deltas []crdt.Delta, stored keyspace.Lookup) error {
	maker := rows.NewMaker(s.Stage)
	if maker.AlwaysFires() {
		s.markGlobal(deltas)
		return nil
	}
	maker.FiresWithheld = s.Format >= format.Newest
	for i := 0; i < len(deltas) && s.Planned() >= GlobalEnd; i++ {
		fires, err := maker.Fires(deltas[i].Slot, deltas[i].Cell, stored, s.SetCache)
		if err != nil {
			return err
		}
		if fires {
			s.markDirty(window{GlobalEnd, string(deltas[i].Slot.Key)})
		}
	}
	return nil
}

// touchSessions marks sessions by their bounds before the change and after it. Afterwards no cell tells the bounds before, and they
// name the rows to retract. Only events before the cursor can change a session that ends there, so records in time cost no lookup.
func (s *Step) touchSessions(deltas []crdt.Delta, stored keyspace.Lookup) error {
	var keys []string
	var of map[string][]*crdt.Delta
	planned := s.Planned()
	for i := range deltas { // by time, so a key's early deltas come first
		d := &deltas[i]
		if _, ok := of[string(d.Slot.Key)]; !ok {
			if _, first, _, err := crdt.CellHead(d.Cell); err != nil || first >= planned {
				continue
			}
			if keys = append(keys, string(d.Slot.Key)); of == nil {
				of = map[string][]*crdt.Delta{}
			}
		}
		of[string(d.Slot.Key)] = append(of[string(d.Slot.Key)], d)
	}
	for _, key := range keys {
		if err := s.touchKey([]byte(key), of[key], stored); err != nil {
			return err
		}
	}
	return nil
}

// touchKey is touchSessions for the deltas of one key.
func (s *Step) touchKey(key []byte, deltas []*crdt.Delta, stored keyspace.Lookup) error {
	w := s.Stage.Window
	before := w.Trail(key, stored).With(s.Stretches)
	after := w.Trail(key, func(slot crdt.Slot) ([][]byte, error) { return before.Cells(slot.Time), before.Err }).With(s.Stretches)
	for _, d := range deltas {
		after.Put(d.Slot.Time, d.Cell)
	}
	// follow marks the session that holds a cell, unless the trail was followed up to there already.
	follow := func(trail *keyspace.Trail, time int64, followed *int64) {
		if time <= *followed {
			return
		}
		r, ok := trail.Run(time, s.Planned())
		if *followed = r.Tail; ok && r.End > s.Horizon {
			s.markDirty(window{r.End, string(sessionKey(key, r.Start))})
		}
	}
	old, now := int64(crdt.MinTime), int64(crdt.MinTime)
	for _, d := range deltas {
		records, first, last, err := crdt.CellHead(d.Cell)
		if err != nil || records == 0 {
			continue
		}
		for time := d.Slot.Time - w.Size; time <= d.Slot.Time+w.Size; time += w.Size {
			if before.Near(time, first, last) {
				follow(before, time, &old)
			}
		}
		follow(after, d.Slot.Time, &now)
	}
	if before.Err != nil {
		return before.Err
	}
	return after.Err
}

// TouchKeys is Touch for a global stage whose marks the caller names. It may walk over them twice.
func (s *Step) TouchKeys(keys iter.Seq[[]byte]) {
	if s.Planned() < GlobalEnd {
		return
	}
	if !s.marking() || s.notesBirths() || s.Share.ByOffset() {
		for key := range keys {
			if s.markDirty(window{GlobalEnd, string(key)}); s.Planned() < GlobalEnd { // the dirty rows have overflowed
				return
			}
		}
		return
	}
	// What concerns the outbox is asked once, and no key is kept.
	count, size := 0, 0
	for key := range keys {
		count, size = count+1, size+endSize+len(key)
	}
	if count == 0 || !s.tracks(window{end: GlobalEnd}) {
		return
	}
	s.marks.altered = s.Index
	s.count(tally{count, GlobalEnd})
	names, head := s.markNames(), appendTime(nil, GlobalEnd)
	names.Grow(count, size)
	for key := range keys {
		names.Add(head, key)
	}
}

// TouchAll notes that any row of such a stage may have changed; see State.SweptAfter.
func (s *Step) TouchAll() { s.touchSweep(crdt.Slot{}) }
