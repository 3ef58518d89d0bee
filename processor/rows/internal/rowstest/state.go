// Package rowstest makes stored records for the tests of joins and OVER, and collects the rows that their readers give.
package rowstest

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Arrival is a record of a join or OVER, or a version of a lookup's table. The arrivals of a test are in the order of their offsets.
type Arrival struct {
	Input, Origin  int
	Key            crdt.Value
	Time, ID, V    int64
	Deleted, Large bool // a large one is in no bundle
}

// Sources has the source of each origin.
var Sources = []crdt.Source{{Region: "a", Topic: "t"}, {Region: "b", Topic: "t"}, {Region: "c", Topic: "t"}}

// Steady returns n records of one input and key, at from and then every step ms.
func Steady(input int, key int64, n int, from, step int64) (arrivals []Arrival) {
	for i := range int64(n) {
		arrivals = append(arrivals, Arrival{Input: input, Key: crdt.Int(key), Time: from + i*step, ID: i})
	}
	return arrivals
}

// Distinct returns the records of each input without their repeats: of those, the first origin's first one counts.
func Distinct(stage *plan.Stage, arrivals []Arrival) (inputs [2][]Arrival) {
	arrivals = slices.Clone(arrivals)
	slices.SortStableFunc(arrivals, func(a, b Arrival) int { return a.Origin - b.Origin })
	seen := map[Arrival]bool{}
	for _, a := range arrivals {
		if name := (Arrival{Input: a.Input, Key: a.Key, Time: a.Time, ID: a.ID}); !seen[name] || stage.Bundles(a.Input) {
			seen[name], inputs[a.Input] = true, append(inputs[a.Input], a)
		}
	}
	return inputs
}

// DeltasOf returns the slots of each origin, in order.
func DeltasOf(stage *plan.Stage, arrivals []Arrival) [][]crdt.Delta {
	origins, window := make([][]crdt.Delta, len(Sources)), stage.Cells().Window
	for offset, a := range arrivals {
		slot := crdt.Slot{Key: a.Key.AppendKey(nil)}
		cell := record.Cell{Copies: 1, Values: crdt.AppendValues(nil, crdt.Int(a.V)), Time: a.Time, Offset: 3 * int64(offset),
			Source: crdt.AppendSource(nil, Sources[a.Origin])}
		if len(stage.Selection().Kept[a.Input]) == 0 {
			cell.Values = crdt.AppendValues(nil)
		}
		source := Sources[a.Origin]
		source.Input = uint16(a.Input)
		at := crdt.Order{Time: a.Time, Source: &source, Offset: 3 * int64(offset)}
		slot.Time, _, _ = window.Place(a.Time, crdt.MinTime, 0)
		var encoded []byte
		switch {
		case stage.Inputs[a.Input].Table:
			slot.Time, slot.Key, cell = rows.VersionsTime, rows.AppendVersionKey(slot.Key, a.Time), rows.VersionCell(a.Time, cell.Offset, a.Deleted, cell.Values)
		case !stage.Bundles(a.Input):
			slot.Key = record.AppendName(slot.Key, record.AppendHash(record.AppendHead(nil, a.Input, a.Time), crdt.Int(a.ID).AppendKey(nil)))
		case a.Large:
			slot.Key = record.AppendName(slot.Key, record.AppendPlace(record.AppendHead(nil, a.Input, a.Time), &source, at.Offset))
		default:
			member, _ := record.AppendMember(nil, at, cell.Values)
			bundle := crdt.NewCell(record.JoinSchema())
			bundle.Add(record.BundleColumn, member, at)
			slot.Key, encoded = record.AppendName(slot.Key, record.AppendBundle(nil, at, 0)), bundle.AppendTo(nil)
		}
		if encoded == nil {
			encoded = cell.AppendTo(nil, record.JoinSchema())
		}
		origins[a.Origin] = append(origins[a.Origin], crdt.Delta{Slot: slot, Cell: encoded})
	}
	for i, deltas := range origins {
		slices.SortFunc(deltas, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
		origins[i] = deltas[:0]
		for _, d := range deltas {
			if n := len(origins[i]) - 1; n >= 0 && crdt.CompareSlots(origins[i][n].Slot, d.Slot) == 0 {
				origins[i][n].Cell, _ = crdt.MergeCells(nil, origins[i][n].Cell, d.Cell)
			} else {
				origins[i] = append(origins[i], d)
			}
		}
	}
	return origins
}

// counted is a Cursor that counts its moves.
type counted struct {
	rows.Cursor
	moves *int
}

func (c counted) Next() bool { *c.moves++; return c.Cursor.Next() }

func (c counted) SeekGE(s crdt.Slot) bool { *c.moves++; return c.Cursor.SeekGE(s) }

// StoreOf returns a store of the slots of each origin, which counts the moves of its cursors.
func StoreOf(origins [][]crdt.Delta, moves *int) rows.Store {
	return func() (cursors []rows.Cursor, _ error) {
		for _, deltas := range origins {
			cursors = append(cursors, counted{rows.NewSorted(deltas), moves})
		}
		return cursors, nil
	}
}

// PrefixOf returns the points after that many arrivals.
func PrefixOf(arrivals int) *rows.Prefix {
	p := new(rows.Prefix)
	for _, s := range Sources {
		p.Add(0, s, 3*int64(arrivals))
		p.Add(1, s, 3*int64(arrivals))
	}
	return p
}

// MarksOf returns the marks of the slots that differ between two states.
func MarksOf(stage *plan.Stage, states ...[][]crdt.Delta) (marks []rows.ChangeMark) {
	differ := map[string]crdt.Slot{}
	for _, origins := range states {
		for origin, deltas := range origins {
			for _, d := range deltas {
				id := fmt.Sprintf("%d %d %s %s", origin, d.Slot.Time, d.Slot.Key, d.Cell)
				if _, both := differ[id]; both {
					delete(differ, id)
				} else {
					differ[id] = d.Slot
				}
			}
		}
	}
	body := stage.Selection()
	byName := func(a, b crdt.Slot) int { return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(a.Time, b.Time)) }
	places := map[string]int{}
	for _, slot := range slices.CompactFunc(slices.SortedFunc(maps.Values(differ), byName), func(a, b crdt.Slot) bool { return byName(a, b) == 0 }) {
		key, _ := record.Cut(slot.Key)
		id := fmt.Sprint(key, slot.Time)
		if body.Join.Kind == plan.Interval {
			id = string(key)
		}
		if _, ok := places[id]; !ok {
			places[id] = len(marks)
			marks = append(marks, rows.ChangeMark{Key: key, End: crdt.MaxTime, Last: crdt.MinTime})
		}
		m := &marks[places[id]]
		first, last := body.Window.Windows(slot.Time, 0)
		m.Versions = body.Join.Kind == plan.Lookup && slot.Time == rows.VersionsTime
		if m.Versions {
			_, time, _ := rows.CutVersionKey(slot.Key)
			first = body.Window.NextEnd(time)
		} else {
			m.Slots = append(m.Slots, slot)
		}
		if stage.ReachesBreaks() { // as far as any test has records
			last += 1_000_000
		}
		m.End, m.Last = min(m.End, first), max(m.Last, last)
	}
	return marks
}
