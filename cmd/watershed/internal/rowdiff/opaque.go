package rowdiff

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
)

// maxWaiting bounds the rows of each scan that wait for their counterparts.
const maxWaiting = 1 << 17

var errTooDifferent = fmt.Errorf("the rows of the two job versions can't be compared: they have opaque ids, and more than %d in a row differ", maxWaiting)

// backlog has the rows of a scan's present window that the other scan has not shown yet.
type backlog struct {
	*cursor
	kind    Kind // of those that it never shows
	rows    []waiting
	places  map[string]int // by id: in rows, with the dropped ones
	dropped int
}

type waiting struct {
	place
	values []crdt.Value
}

func (p place) id() string { return p.key[len(p.key)-1].Text() }

func (p place) window() place { return place{row: p.row, end: p.end, start: p.start} }

// pairOpaque pairs the rows of two scans whose ids don't tell their order. Both have the same order all the same. So when a row meets its
// counterpart, none that either scan has shown before can have one.
func (r *Result) pairOpaque(a, b *cursor, samples int) error {
	old, next := &backlog{cursor: a, kind: Missing, places: map[string]int{}}, &backlog{cursor: b, kind: New, places: map[string]int{}}
	for a.row != nil || b.row != nil {
		window := a.window()
		if window.compare(b.window()) > 0 {
			window = b.window()
		}
		for old.isIn(window) || next.isIn(window) {
			if err := errors.Join(r.advance(old, next, window, samples), r.advance(next, old, window, samples)); err != nil {
				return err
			}
		}
		r.giveUp(old, len(old.rows), samples)
		r.giveUp(next, len(next.rows), samples)
	}
	return nil
}

func (l *backlog) isIn(window place) bool { return l.row != nil && l.window().compare(window) == 0 }

// advance takes one row of a scan, unless that has left the window.
func (r *Result) advance(own, other *backlog, window place, samples int) error {
	if !own.isIn(window) {
		return nil
	}
	row := waiting{own.place, own.values}
	at, met := other.places[row.id()]
	switch {
	case met:
		old, next := row, other.rows[at-other.dropped]
		if own.kind == New {
			old, next = next, old
		}
		r.giveUp(own, len(own.rows), samples)
		r.giveUp(other, at-other.dropped, samples)
		other.drop()
		r.add(Sample{Changed, old.row, next.row, r.changed(old.values, next.values)}, samples)
	case !other.isIn(window) && len(other.rows) == 0:
		r.add(own.sample(row), samples)
	case len(own.rows) == maxWaiting:
		return errTooDifferent
	default:
		own.push(row)
	}
	return own.next()
}

// giveUp counts the first rows of a backlog as differences.
func (r *Result) giveUp(l *backlog, rows, samples int) {
	for range rows {
		r.add(l.sample(l.rows[0]), samples)
		l.drop()
	}
}

func (l *backlog) sample(w waiting) Sample {
	if l.kind == New {
		return Sample{Kind: New, New: w.row}
	}
	return Sample{Kind: Missing, Old: w.row}
}

func (l *backlog) push(w waiting) {
	l.places[w.id()] = l.dropped + len(l.rows)
	l.rows = append(l.rows, w)
}

func (l *backlog) drop() {
	delete(l.places, l.rows[0].id())
	l.rows = l.rows[1:]
	l.dropped++
}
