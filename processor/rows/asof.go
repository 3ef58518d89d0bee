package rows

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// VersionReader finds a row of a lookup's table as of a time. join/lookup.go says how the versions are stored.
type VersionReader struct {
	// Current is the version that AsOf has found, or nil if the row has none yet. It may be a delete.
	Current *record.Cell
	// Withheld says that Current is a delete only because it has a value that is not known.
	Withheld bool

	in       *Scanner
	table    int  // the input
	logTimed bool // the second input has the times of its log

	key, sought []byte
	seeker      *seeker
	version     Version
	gaps        openGaps
	shortcuts   map[string]shortcut // by gaps and key
}

// NewVersionReader returns a reader of the store of a lookup's Scanner. Errors and caveats go to that.
func NewVersionReader(in *Scanner) *VersionReader {
	return &VersionReader{in: in, table: in.body.Join.Table, logTimed: plan.TimedByLog(&in.stage.Inputs[1]) && !in.stage.Inputs[1].ByCommit}
}

// AsOf sets Current to a key's row as of a time, and returns since when it is so: the time of its newest slot, or of the truncate that has
// deleted it. That is crdt.MinTime if there is no slot.
func (v *VersionReader) AsOf(key []byte, time int64) (since int64) {
	v.version.Reset()
	v.key, v.Current, v.Withheld = key, nil, false
	s := v.seekVersion(time)
	if s == nil {
		if v.logTimed && v.seekVersion(crdt.MaxTime) != nil {
			v.in.Span.Note(BeforeTable, v.in.End)
		}
		return crdt.MinTime
	}
	class := s.least.at.Class
	_, since, err := CutVersionKey(s.least.at.Key[len(v.key):])
	v.in.Fail(err)
	// The walk ends with the first time that is a version's own. v.sought follows it.
	slots, based := within{seeker: s, time: VersionsTime, prefix: v.sought[:len(v.key)+record.InputSize]}, false
	for slots.Next() && (!based || bytes.Equal(slots.Slot().Key, v.sought)) {
		slot := slots.Slot()
		v.in.Fail(v.version.Merge(slot.Class, slots.Cell()))
		based = based || slot.Class&Override == 0
		copy(v.sought, slot.Key)
	}
	v.Current = v.version.Cell()
	if v.Current != nil && v.in.sweeps != nil {
		if from := v.in.sweeps.truncates.voidFrom(v.Current, v.table, class); from <= time {
			MakeDelete(v.Current)
			v.Current.Values, since = v.Current.Values[:0], max(since, from)
		}
	}
	if v.Current != nil && !Deletes(v.Current) {
		v.fillFromOlder(&slots)
		v.Withheld, err = v.in.patchers[v.table].resolveIn(&v.in.Span, key, v.in.End, v.Current)
		v.in.Fail(err)
	}
	s.walkedPast(v.sought)
	v.in.Fail(slots.Err())
	return since
}

// seekVersion moves to the key's newest slot at or before a time. It returns nil if there is none.
func (v *VersionReader) seekVersion(time int64) *seeker {
	v.sought = AppendVersionKey(append(v.sought[:0], v.key...), time)
	s := v.in.move(&v.seeker, VersionsTime, v.sought)
	if s == nil || len(s.least.at.Key) != len(v.sought) || !bytes.HasPrefix(s.least.at.Key, v.key) {
		return nil
	}
	return s
}

// DecodeKept fills a slice with the values that a join keeps of a version.
func DecodeKept(into []crdt.Value, version *record.Cell) error {
	values, err := version.AppendValues(into[:0:len(into)])
	return cmp.Or(err, checkKept(len(values), len(into)))
}

// A walk that reads longWalk versions in vain is remembered, and a reader remembers at most maxShortcuts.
const longWalk, maxShortcuts = 8, 1024

// shortcut is a range of a row's slots that close none of some gaps. Without it, a row that is often updated and looked up would cost the square of that.
type shortcut struct{ from, to []byte } // keys, of which neither is included

// fillFromOlder closes the gaps of Current with the slots that a walk stands at and before.
func (v *VersionReader) fillFromOlder(slots *within) {
	for v.gaps.begin(v.Current); len(v.gaps.items) > 0 && slots.more() && v.in.Err == nil; {
		v.closeNextGap(slots)
	}
}

// closeNextGap walks past the first slot that closes a gap. v.sought follows the walk.
func (v *VersionReader) closeNextGap(slots *within) {
	name, from := fmt.Sprint(v.gaps.items)+string(v.key), bytes.Clone(slots.Slot().Key)
	known, passed := v.shortcuts[name], 0
	for closed := false; !closed && slots.more() && v.in.Err == nil; slots.Next() {
		if at := slots.Slot().Key; bytes.Compare(at, known.from) > 0 && bytes.Compare(at, known.to) < 0 {
			passed += longWalk
			if !slots.seek(VersionsTime, known.to) {
				return
			}
		}
		var older record.Cell
		v.in.Fail(older.Read(slots.Cell()))
		copy(v.sought, slots.Slot().Key)
		passed++
		if closed = v.gaps.closeWith(&older); closed {
			inherit(v.Current, &older, true)
		}
	}
	if passed < longWalk || (bytes.Equal(v.sought, known.to) && bytes.Compare(known.from, from) < 0) {
		return
	}
	if v.shortcuts == nil || len(v.shortcuts) == maxShortcuts {
		v.shortcuts = map[string]shortcut{}
	}
	v.shortcuts[name] = shortcut{from, bytes.Clone(v.sought)}
}
