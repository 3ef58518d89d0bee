// Package rowdiff compares the rows of two generations of a job. It merges two ordered scans, so it holds one row of each, and a few
// samples.
package rowdiff

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Scan is the rows of an answer, by window end, window start and key. client.Scan is one.
type Scan interface {
	Columns() *watershedv1.Columns
	Next() bool
	Row() *watershedv1.Row
	Err() error
}

// Windows says which windows are compared: those that start at or after From, and end after After, up to UpTo.
type Windows struct{ From, After, UpTo int64 }

// Kind is a way in which rows differ.
type Kind string

// The kinds of differences.
const (
	Missing Kind = "missing" // only the old generation has the row
	New     Kind = "new"     // only the new one has it
	Changed Kind = "changed" // a common column differs
)

// Sample is a row that differs. Old or New is nil if that generation lacks it.
type Sample struct {
	Kind     Kind
	Old, New *watershedv1.Row
	Columns  []Column // that have changed
}

// Column is a value that both generations have.
type Column struct {
	Name     string
	Old, New int   // its place among the values
	Changed  int64 // rows in which it differs
}

// Result is what a comparison found.
type Result struct {
	Equal   int64
	Differ  map[Kind]int64
	Windows int64 // that have a row in either generation
	// First and Last are a row of the first and of the last of them.
	First, Last *watershedv1.Row
	Columns     []Column
	Samples     []Sample // the first ones of each kind, in the order of the rows
}

// ErrOrder says that a scan's keys are not in the order of its columns.
var ErrOrder = errors.New("the rows of the two job versions can't be compared, because the job's key columns changed within the compared time range")

// Compare reads both scans to the end of the windows, and keeps up to samples rows of each kind. Their keys must have the same members.
func Compare(old, next Scan, w Windows, samples int) (*Result, error) {
	r := &Result{Differ: map[Kind]int64{}, Columns: common(old.Columns().GetValues(), next.Columns().GetValues())}
	a, b := &cursor{scan: old, windows: w}, &cursor{scan: next, windows: w}
	err := errors.Join(a.next(), b.next())
	if err == nil && next.Columns().GetOpaque() {
		return r, r.pairOpaque(a, b, samples)
	}
	for err == nil && (a.row != nil || b.row != nil) {
		switch order := a.compare(b.place); {
		case order < 0:
			r.add(Sample{Kind: Missing, Old: a.row}, samples)
			err = a.next()
		case order > 0:
			r.add(Sample{Kind: New, New: b.row}, samples)
			err = b.next()
		default:
			r.add(Sample{Changed, a.row, b.row, r.changed(a.values, b.values)}, samples)
			err = errors.Join(a.next(), b.next())
		}
	}
	return r, err
}

func common(old, next []string) (columns []Column) {
	for i, name := range next {
		if k := slices.Index(old, name); k >= 0 {
			columns = append(columns, Column{Name: name, Old: k, New: i})
		}
	}
	return columns
}

// changed counts and returns the common columns in which two rows differ.
func (r *Result) changed(old, next []crdt.Value) (list []Column) {
	for i, c := range r.Columns {
		if crdt.Compare(old[c.Old], next[c.New]) != 0 {
			r.Columns[i].Changed++
			list = append(list, c)
		}
	}
	return list
}

// add counts a row. One that has changed in no column is equal.
func (r *Result) add(s Sample, samples int) {
	row := cmp.Or(s.Old, s.New)
	if r.Last == nil || r.Last.GetWindowEndMs() != row.GetWindowEndMs() || r.Last.GetWindowStartMs() != row.GetWindowStartMs() {
		r.Windows++
	}
	r.First, r.Last = cmp.Or(r.First, row), row
	if s.Kind == Changed && s.Columns == nil {
		r.Equal++
		return
	}
	r.Differ[s.Kind]++
	if r.Differ[s.Kind] <= int64(samples) {
		r.Samples = append(r.Samples, s)
	}
}

// place is where a row stands in a scan.
type place struct {
	row        *watershedv1.Row // nil after the last one
	end, start int64
	key        []crdt.Value
}

func (p place) compare(o place) int {
	switch {
	case p.row == nil:
		return 1
	case o.row == nil:
		return -1
	}
	return cmp.Or(cmp.Compare(p.end, o.end), cmp.Compare(p.start, o.start), slices.CompareFunc(p.key, o.key, crdt.Compare))
}

// cursor is the comparison's position in one scan.
type cursor struct {
	scan    Scan
	windows Windows
	place
	values []crdt.Value
}

// next moves to the next row of the compared windows.
func (c *cursor) next() (err error) {
	before := c.place
	for c.place = (place{}); c.scan.Next(); {
		p := place{row: c.scan.Row(), start: crdt.MinTime, end: crdt.MaxTime}
		if p.row.WindowEndMs != nil {
			p.start, p.end = p.row.GetWindowStartMs(), p.row.GetWindowEndMs()
		}
		if p.end > c.windows.UpTo {
			return nil
		}
		if p.end <= c.windows.After || p.start < c.windows.From {
			continue
		}
		p.key, err = read(p.row.GetKey(), len(c.scan.Columns().GetKey()))
		if err != nil {
			return err
		}
		// Around a cutover, two generations may give one name to records of different topics.
		twin := before.row != nil && before.row.GetGeneration() != p.row.GetGeneration() && before.compare(p) == 0
		if before.row != nil && before.compare(p) >= 0 && !twin && !c.scan.Columns().GetOpaque() {
			return ErrOrder
		}
		c.place = p
		c.values, err = read(p.row.GetValues(), len(c.scan.Columns().GetValues()))
		return err
	}
	return c.scan.Err()
}

func read(list []*watershedv1.Value, columns int) (values []crdt.Value, err error) {
	if len(list) != columns {
		return nil, fmt.Errorf("internal error: the node returned a row with %d values for %d columns, so it can't be compared", len(list), columns)
	}
	values = make([]crdt.Value, columns)
	for i, v := range list {
		if values[i], err = apivalue.Read(v); err != nil {
			return nil, err
		}
	}
	return values, nil
}
