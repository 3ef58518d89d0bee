package rows

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// changeLookups tells the rows of the changed records of the present key and window.
func (r *JoinReader) changeLookups() {
	for run := range r.changed(1-r.body.Join.Table, -far, far) {
		r.lookUpTwice(run)
	}
}

// changeVersions tells what new versions do to the rows of the records that have not changed. It steps through the marks and the keys of
// each window in turns, so a window costs as much as the fewer of them.
func (r *JoinReader) changeVersions(marks []ChangeMark) {
	if len(marks) == 0 {
		return
	}
	first, last := marks[0].End, marks[0].Last
	for _, m := range marks {
		first = min(first, m.End)
		last = max(last, m.Last)
	}
	input := 1 - r.body.Join.Table
	r.marked[input].any = true
	for r.end = max(first-1, r.span.From, r.span.Horizon); r.nextWindow(marks[0].Key) && r.end <= last; {
		for left := marks; len(left) > 0; {
			r.after = append(r.after[:0], left[0].Key...)
			if !r.nextKey() {
				break
			}
			i, found := slices.BinarySearchFunc(left, r.key, func(m ChangeMark, key []byte) int { return bytes.Compare(m.Key, key) })
			if left = left[i:]; !found {
				continue
			}
			if left[0].End <= r.end {
				r.lookUpUnchanged(input)
			}
			left = left[1:]
		}
	}
}

func (r *JoinReader) lookUpUnchanged(input int) {
	r.visit++
	r.readKey()
	own := r.scan(input, -far, far)
	for run := own.next(); len(run) > 0; run = own.next() {
		r.touched = appendAt(r.touched[:0], run, always)
		r.lookUpTwice(r.touched)
	}
}

// lookUpTwice tells the rows of some records at both moments, unless neither a record nor its version has changed.
func (r *JoinReader) lookUpTwice(run []kept) {
	since, pastSince := int64(crdt.MaxTime), int64(crdt.MaxTime) // the times of the two readers' versions
	for i := range slices.Backward(run) {
		k := &run[i]
		if k.time < since {
			since = r.versionAsOf(k.time)
		}
		r.tell(before)
		switch old := k.at(before); {
		case old == nil:
		case r.past == nil:
			r.doubt(old)
		default:
			if k.time < pastSince {
				pastSince = r.pastVersionAsOf(k.time)
			}
			if k.only == always && sameVersions(r.past.current, r.current) {
				continue
			}
			r.giveLookup(old, r.past.current)
		}
		if k.at(after) != nil {
			r.tell(after)
			r.giveLookup(k, r.current)
		}
		r.settle()
	}
}

func (r *JoinReader) pastVersionAsOf(time int64) int64 {
	r.past.key = append(r.past.key[:0], r.key...)
	r.past.null = r.null
	since := r.past.versionAsOf(time)
	r.fail(r.past.err)
	return since
}

func sameVersions(a, b *record.Cell) bool {
	if a == nil || b == nil {
		return a == b
	}
	return Deletes(a) == Deletes(b) && bytes.Equal(a.Values, b.Values)
}

// doubt withdraws whatever row a record may have had.
func (r *JoinReader) doubt(of *kept) {
	if r.err != nil {
		return
	}
	r.row.Key = append(r.openKey(), of.name...)
	r.row.Hidden = true
	r.handOn(of, nil)
	r.row.Hidden = false
}
