package digest

import "github.com/watershed-db/watershed/crdt"

// Copy returns a Page of cells that never change, as Read does.
type Copy func(r Range, limit int) (Page, error)

// Difference is a slot in which two copies differ.
type Difference struct {
	Slot   crdt.Slot
	Values [2]string // "" for a copy that has no cell there
}

// Budget says when Compare returns, although the range has more cells.
type Budget struct {
	Bytes       int64 // read of the first copy
	Differences int
	// Excused is nil, or reports whether a slot may differ. Each that does costs several pages.
	Excused func(crdt.Slot) bool
}

// Result is what Compare has found.
type Result struct {
	Cells       int64 // that are equal
	Bytes       int64
	Differences []Difference // the first one of each slot time
	Rest        Range        // what the budget has left out
}

// narrowing is the factor by which a page that differs gets shorter.
const narrowing = 4

// Compare asks both copies for the first cells of a range. While their digests are equal it goes on after them, and otherwise it
// asks for fewer. Only pages of a single cell make a Difference, so the copies need not agree on how long a page is.
func Compare(a, b Copy, r Range, budget Budget) (Result, error) {
	out, limit := Result{Rest: r}, PageCells
	// The bytes don't end a narrowing, which would begin again next time.
	for !out.Rest.Empty() && len(out.Differences) < budget.Differences && (out.Bytes < budget.Bytes || limit < PageCells) {
		x, err := a(out.Rest, limit)
		if err != nil {
			return out, err
		}
		y, err := b(out.Rest, limit)
		if err != nil {
			return out, err
		}
		out.Bytes += x.Bytes
		switch {
		case x.Sum == y.Sum:
			out.Cells += int64(x.Cells)
			out.Rest.After = &x.Last
			if !x.More && !y.More {
				out.Rest = Range{}
			}
		case limit > 1:
			limit = max(1, min(limit, max(x.Cells, y.Cells))/narrowing)
		default:
			d := firstOf(x, y)
			if budget.Excused != nil && budget.Excused(d.Slot) {
				out.Rest.After, limit = &d.Slot, PageCells
				continue
			}
			out.Differences = append(out.Differences, d)
			out.Rest.Above, out.Rest.After, limit = d.Slot.Time, nil, PageCells
		}
	}
	return out, nil
}

// firstOf returns the difference of two unequal pages of at most one cell.
func firstOf(x, y Page) Difference {
	switch order := crdt.CompareSlots(x.Last, y.Last); {
	case y.Cells == 0 || x.Cells > 0 && order < 0:
		return Difference{x.Last, [2]string{x.Value, ""}}
	case x.Cells == 0 || order > 0:
		return Difference{y.Last, [2]string{"", y.Value}}
	}
	return Difference{x.Last, [2]string{x.Value, y.Value}}
}
