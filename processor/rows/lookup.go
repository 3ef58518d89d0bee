package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/record"
)

// The temporal join, or lookup (plan.Lookup): FOR SYSTEM_TIME AS OF.
//
// Inputs: a stream of events, and a table whose primary key is the join key.
//
// State: events are stored as in an equi-join (join.go). The table has a slot for each version of a row. Its slot time is VersionsTime, and
// its key is the primary key and then the version's time, newest first (AppendVersionKey). So one seek finds the version as of a time.
//
// Invariant: an event has at most one partner, the version of its key that holds at the event's time. It has none if that is a delete, or does
// not satisfy `on`. The row is named after the event, so a version that arrives late updates the row.
//
// Example: a left join of one key, which selects the event's time and the table's n.
//
//	input                       output
//	+version n=1 from 2 s       none
//	+events at 1 s and 4 s      +(1 s, null)  +(4 s, 1)
//	+version n=2 from 3 s       -(4 s, 1)  +(4 s, 2)
//	+event at 2 s               +(2 s, 1)
//
// Path of a change, in lookupchanges.go: a changed event goes from changeKey (joinchanges.go) to changeLookups. A new version has one mark for
// all windows from its time on. It goes from Changes to changeVersions, which finds the windows with events of the key, and on to
// lookUpUnchanged. Both paths end in lookUpTwice. That calls versionAsOf in both states, and giveLookup for the old row and the new one.
// A lookup has no passes: lookUp makes all rows of a key.

// tableReader is the part of a JoinReader that reads the versions of tables.
type tableReader struct {
	patchers [2]Patcher // by input
	// Of a lookup.
	versions  *seeker
	version   Version
	current   *record.Cell // nil if the row has no version yet
	gaps      openGaps
	shortcuts map[string]shortcut // by gaps and key
}

// lookUp makes the rows of a lookup for the present key and window. It takes the records of a page from the last to the first, since
// versions come newest first: one seek serves all records that see the same version.
func (r *JoinReader) lookUp() {
	table := r.body.Join.Table
	from, to := r.namedTimes()
	own := r.scanNamed(1-table, from, to)
	for run := own.next(); len(run) > 0; run = own.next() {
		since := int64(crdt.MaxTime) // the time of r.current
		for i := range slices.Backward(run) {
			if run[i].time < since {
				since = r.versionAsOf(run[i].time)
			}
			r.giveLookup(&run[i], r.current)
		}
	}
}

// giveLookup makes the row of a record with a version, which may be nil.
func (r *JoinReader) giveLookup(k *kept, version *record.Cell) {
	input := 1 - r.body.Join.Table
	copy(r.side(input), k.values)
	rule := pairing.RuleOf(r.body.Join.Type, 0)
	switch met := r.meetsVersion(version); {
	case met && rule.Pairs:
		r.row.Key = append(r.openKey(), k.name...) // a correction then replaces the row
		r.give(k, nil)
	case rule.Single(met):
		r.alone(input, k)
	}
}

// versionAsOf sets r.current to the present key's row as of a time, and returns the time of its newest slot; crdt.MinTime if there is none.
func (r *JoinReader) versionAsOf(time int64) int64 {
	r.version.Reset()
	r.current = nil
	if r.null {
		return crdt.MinTime
	}
	s := r.seekVersion(time)
	if s == nil {
		if r.logTimed && r.seekVersion(crdt.MaxTime) != nil {
			r.span.note(BeforeTable, r.end)
		}
		return crdt.MinTime
	}
	_, time, err := CutVersionKey(s.least.at.Key[len(r.key):])
	r.fail(err)
	// The walk ends with the first time that is a version's own. r.sought follows it.
	slots, based := within{seeker: s, time: VersionsTime, prefix: r.sought[:len(r.key)+record.InputSize]}, false
	for slots.Next() && (!based || bytes.Equal(slots.Slot().Key, r.sought)) {
		slot := slots.Slot()
		r.fail(r.version.Merge(slot.Class, slots.Cell()))
		based = based || slot.Class&Override == 0
		copy(r.sought, slot.Key)
	}
	r.current = r.version.Cell()
	if r.current != nil && !Deletes(r.current) {
		r.fillFromOlder(&slots)
		r.fail(r.patchers[r.body.Join.Table].resolveIn(&r.span, r.end, r.current))
	}
	s.passed(r.sought)
	r.fail(slots.Err())
	return time
}

// seekVersion moves to the present key's newest slot at or before a time. It returns nil if there is none.
func (r *JoinReader) seekVersion(time int64) *seeker {
	r.sought = AppendVersionKey(append(r.sought[:0], r.key...), time)
	s := r.move(&r.versions, VersionsTime, r.sought)
	if s == nil || len(s.least.at.Key) != len(r.sought) || !bytes.HasPrefix(s.least.at.Key, r.key) {
		return nil
	}
	return s
}

// meetsVersion puts the version into the pair, and reports whether the row exists and `on` is true of the pair.
func (r *JoinReader) meetsVersion(version *record.Cell) bool {
	if version == nil || Deletes(version) {
		return false
	}
	side := r.side(r.body.Join.Table)
	values, err := version.AppendValues(side[:0:len(side)])
	r.fail(cmp.Or(err, checkKept(len(values), len(side))))
	return r.meets()
}
