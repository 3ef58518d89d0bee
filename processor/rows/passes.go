package rows

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// holder is a builder that holds slices of all keys until their windows are whole.
type holder interface {
	builder
	// held returns about how many bytes that takes.
	held() int
	// middleKey returns a key that is held and has about half of the others below it; nil if there is only one.
	middleKey() []byte
}

// errNoRoom ends a pass that is too wide.
var errNoRoom = errors.New("internal signal: the scan exceeds its memory budget, and is repeated in smaller parts")

// HoldsSlices reports whether the rows are aggregates of hopping or cumulative windows.
func (m *Maker) HoldsSlices() bool { return m.Window.Sliced() && (!m.Slots.Named || m.Slots.Grouped) }

// RowsWithin is Rows where HoldsSlices, in bounded memory. It has a cursor for each origin, and asks fits whether it may
// hold some number of bytes. If not, it goes over the slots in several passes: for fewer windows at a time, and at last for a part of
// one window's keys. It always holds one key of one window.
func (m *Maker) RowsWithin(span Span, origins []Cursor, fits func(bytes int) bool, emit func(*Row) error) error {
	span.From = max(span.From, span.Horizon)
	made := span.From
	note := func(r *Row) error {
		made = r.End
		return emit(r)
	}
	for p := (slicePass{fits: fits}); span.From < span.To; {
		p.walk, p.begun, p.most = m.newWalk(span, note), false, 0
		p.holder = &growing{walk: p.walk}
		if m.Window.Kind == keyspace.Hopping {
			p.holder = newHops(p.walk)
		}
		_, p.to = SlotTimes(m.Window, span)
		err := build(&p, m.Cells(MergeStreams(lists.Map(origins, func(c Cursor) Stream { return &passCursor{Cursor: c, of: &p} })...)))
		switch {
		case errors.Is(err, errNoRoom) && p.windows == 1:
			p.high = p.middleKey()
		case errors.Is(err, errNoRoom):
			whole := int((m.Window.Size + m.Window.Every - 1) / m.Window.Every)
			p.windows, span.From = max(min(cmp.Or(p.windows, whole), whole)/2, 1), max(span.From, made)
		case err != nil:
			return err
		case p.high != nil:
			p.low, p.high = p.high, nil
		case !p.begun && p.low == nil:
			return nil
		default:
			if p.low == nil && p.windows > 0 && fits(4*p.most) {
				p.windows = min(2*p.windows, keyspace.MaxSlices)
			}
			span.From, p.low = p.end, nil
		}
	}
	return nil
}

// slicePass is one pass of RowsWithin.
type slicePass struct {
	holder
	walk *walk
	fits func(bytes int) bool

	windows   int    // how many it makes; 0 for all
	low, high []byte // it makes the rows of the keys in [low, high); nil for no bound
	begun     bool   // it has had a slot
	end       int64  // of its last window
	to        int64  // the greatest slot time that it needs
	most      int    // the bytes that it has held
}

func (p *slicePass) add(slot crdt.Slot, cell []byte) error {
	if !p.begun {
		p.begin(slot.Time)
	}
	if err := p.holder.add(slot, cell); err != nil {
		return err
	}
	if held := p.held(); held > p.most {
		p.most = held
		if !p.fits(held) && (p.windows != 1 || p.middleKey() != nil) {
			return errNoRoom
		}
	}
	return nil
}

// begin chooses the windows, from the first one that the first slot can feed. The parts of one window's keys all keep that window.
func (p *slicePass) begin(time int64) {
	span, w := &p.walk.span, p.walk.Window
	switch {
	case p.low != nil || p.high != nil:
	case p.windows == 0:
		p.end = span.To
	default:
		p.end = p.walk.firstWanted(time, 0)
		for range p.windows - 1 {
			p.end = w.NextEnd(p.end)
		}
		p.end = min(p.end, span.To)
	}
	p.begun, span.To = true, p.end
	_, p.to = SlotTimes(w, *span)
}

// passCursor is the Stream of the slots that a pass needs of one origin.
type passCursor struct {
	Cursor
	of    *slicePass
	begun bool
}

// Next implements Stream.
func (c *passCursor) Next() (ok bool) {
	p := c.of
	if c.begun {
		ok = c.Cursor.Next()
	} else {
		c.begun, ok = true, c.SeekGE(crdt.Slot{Time: p.walk.span.From + 1, Key: p.low})
	}
	for ok && c.Slot().Time <= p.to {
		if p.low == nil && p.high == nil {
			return true
		}
		at := c.Slot()
		switch key := p.walk.Slots.UserKey(at.Key); {
		case bytes.Compare(key, p.low) < 0:
			ok = c.SeekGE(crdt.Slot{Time: at.Time, Key: p.low})
		case p.high == nil || bytes.Compare(key, p.high) < 0:
			return true
		default:
			ok = at.Time < p.to && c.SeekGE(crdt.Slot{Time: at.Time + 1, Key: p.low})
		}
	}
	return false
}
