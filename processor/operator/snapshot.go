package operator

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/times"
)

// A table's first snapshot has the rows as they have been for an unknown time, and so holds from the beginning of time. It is those
// snapshot rows of a partition that no other change precedes.

// inFirstSnapshot is the Peak of a lookup's point while all its versions are rows of a snapshot.
const inFirstSnapshot = 1

// followSnapshot notes a counted version of a lookup, which remains a Snapshot only if it belongs to the first.
func (o *Operator) followSnapshot() {
	if o.input.Capture != nil { // changes lie between its rows, so the Peak is the number of the first that the job has from its beginning
		number := o.version.Place.Rank().Number
		if o.point.Peak == 0 && o.version.BeginsRank {
			o.point.Peak = number
		}
		o.version.Snapshot = o.version.Snapshot && o.point.Peak == number
		return
	}
	first := o.version.Snapshot && (o.point.Counts[crdt.Counted] == 0 || o.point.Peak == inFirstSnapshot)
	o.version.Snapshot, o.point.Peak = first && !o.version.Deletes, 0
	if first {
		o.point.Peak = inFirstSnapshot
	}
}

// Backdate sets r to the copy of the last judged record that holds from the beginning of time, and reports whether there is one. It
// comes last of all that is asked about the record.
//
// The copy has the lowest rank, and the version itself keeps its own. So another region's first snapshot, as after a failover of the
// database, wins over the earlier changes, but not for the events before it.
func (o *Operator) Backdate(r *batch.Record) bool {
	if o.table == nil || !o.version.Snapshot || o.version.Since == times.Min {
		return false
	}
	o.version.Major, o.version.Since = times.Min, times.Min
	o.Kept(r)
	return true
}
