package crdt

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt/wire"
)

// patchMark begins the header of a patch, which is the first item of its list: a text that is not UTF-8, which no other list can hold.
const patchMark = "\xfe"

// Patch is a version of a table's row that may take some of its items from earlier versions. OpFirst keeps versions in inverted order, and
// merges them item by item: each is that of the latest version which has one. Patch is for Watershed's own packages.
type Patch struct {
	Time, Offset int64 // as in its Order
	// Items are the row's values, and then that many Operands from which some of them can be computed again.
	Items    []Value
	Operands int
	Gaps     []Gap // in the order of their items
}

// Gap is an item that a Patch does not have itself. It is for Watershed's own packages.
type Gap struct {
	Item     int
	Optional bool  // the row need not have had a value
	Doubtful bool  // the update may have set the value to null instead, which a reader decides by the earlier one
	Fallback Value // is the item unless the gap is Filled
	// Closed says that an earlier version has decided the item, and Filled that it had a value, which a delete has not. Time and Offset are its.
	Closed, Filled bool
	Time, Offset   int64
	// Failed says that the version has given the item, but that its expression has failed. Such a gap is Closed, and nothing fills it.
	Failed bool
}

// The flags of an encoded Gap.
const (
	gapOptional = 1 << iota
	gapClosed
	gapFilled
	gapDoubtful
	gapFailed
)

// CutPatch cuts the items of a version's list into the header of its Patch, which may be nil, and the row's values. It is for Watershed's
// own packages.
func CutPatch(list []byte) (header, values []byte) {
	if len(list) == 0 || Kind(list[0]) != KindText {
		return nil, list
	}
	r := open(list[1:])
	if !strings.HasPrefix(textOf(r.bytes()), patchMark) {
		return nil, list
	}
	return list[:len(list)-len(r.B)], r.B
}

// Read sets the items and gaps to what CutPatch has returned, whose bytes they then share. It fails with ErrEncoding.
func (p *Patch) Read(header, values []byte) (err error) {
	p.Operands, p.Gaps = 0, p.Gaps[:0]
	p.Items, err = DecodeValues(p.Items[:0], values)
	if err != nil || len(header) == 0 {
		return err
	}
	whole := open(header[1:])
	r := open(whole.bytes())
	r.Take(len(patchMark))
	for n := r.Size(); p.Operands < n && !r.Failed(); p.Operands++ {
		p.Items = append(p.Items, r.patchItem())
	}
	for last := -1; len(r.B) > 0 && !r.Failed(); {
		item, flags := int(r.below(uint64(len(p.Items)))), r.below(2*gapFailed)
		g := Gap{Item: item, Optional: flags&gapOptional != 0, Closed: flags&gapClosed != 0, Filled: flags&gapFilled != 0, Fallback: r.patchItem()}
		g.Doubtful, g.Failed = flags&gapDoubtful != 0, flags&gapFailed != 0
		if g.Closed {
			g.Time, g.Offset = r.Varint(), r.Varint()
		}
		if item <= last || (g.Filled && !g.Closed) || (g.Failed && (g.Filled || !g.Closed)) {
			r.Fail("a gap that is out of order, or filled by no version")
		}
		p.Gaps, last = append(p.Gaps, g), item
	}
	return r.Done()
}

// patchItem takes an item of a header. It may become one of the row's values, so it is checked as those are.
func (r *reader) patchItem() Value {
	v := r.item()
	if v.kind == KindList && !v.isList(maxListDepth-1) {
		r.Fail("a list that is malformed, or nests too deep")
	}
	return v
}

// Values returns the row's values.
func (p *Patch) Values() []Value { return p.Items[:len(p.Items)-p.Operands] }

// AppendHeader appends what precedes the row's values in the list. That is nothing without operands and gaps.
func (p *Patch) AppendHeader(b []byte) []byte {
	if p.Operands == 0 && len(p.Gaps) == 0 {
		return b
	}
	var space [128]byte
	h := appendUvarint(append(space[:0], patchMark...), uint64(p.Operands))
	h = AppendValues(h, p.Items[len(p.Items)-p.Operands:]...)
	for _, g := range p.Gaps {
		flags := wire.Flag(g.Optional, gapOptional) | wire.Flag(g.Closed, gapClosed) | wire.Flag(g.Filled, gapFilled) | wire.Flag(g.Doubtful, gapDoubtful)
		flags |= wire.Flag(g.Failed, gapFailed)
		h = appendItem(append(appendUvarint(h, uint64(g.Item)), flags), g.Fallback)
		if g.Closed {
			h = appendVarint(appendVarint(h, g.Time), g.Offset)
		}
	}
	return wire.AppendBytes(append(b, byte(KindText)), h)
}

// EmptyPatchHeader returns a header without operands and gaps, which only marks its version. It is for Watershed's own packages.
func EmptyPatchHeader() []byte { return wire.AppendBytes([]byte{byte(KindText)}, patchMark+"\x00") }

// Gap returns the gap of an item, or nil.
func (p *Patch) Gap(item int) *Gap {
	if i, found := slices.BinarySearchFunc(p.Gaps, item, func(g Gap, item int) int { return g.Item - item }); found {
		return &p.Gaps[i]
	}
	return nil
}

// Open returns the items whose gaps no version has closed.
func (p *Patch) Open() (items []int) {
	for _, g := range p.Gaps {
		if !g.Closed {
			items = append(items, g.Item)
		}
	}
	return items
}

// Fail notes that the expression of an item has failed, unless the item is a gap.
func (p *Patch) Fail(item int) {
	if at, isGap := slices.BinarySearchFunc(p.Gaps, item, func(g Gap, item int) int { return g.Item - item }); !isGap {
		p.Items[item] = Null()
		p.Gaps = slices.Insert(p.Gaps, at, Gap{Item: item, Closed: true, Failed: true})
	}
}

// FailFilter notes that the table's filter has failed. The row might be rejected, so that many of its first items lose their values.
// One more operand, with a doubtful gap, stands for the filter.
func (p *Patch) FailFilter(items int) {
	for item := range min(items, len(p.Items)) {
		p.Fail(item)
	}
	p.Gaps = append(p.Gaps, Gap{Item: len(p.Items), Doubtful: true, Closed: true, Failed: true})
	p.Items, p.Operands = append(p.Items, Null()), p.Operands+1
}

// Failed reports whether an expression or the filter has failed.
func (p *Patch) Failed() bool {
	return slices.ContainsFunc(p.Gaps, func(g Gap) bool { return g.Failed })
}

// TakeFailures removes what Fail and FailFilter have noted, and returns it. The items stay null.
func (p *Patch) TakeFailures() (items []int, filter bool) {
	p.Gaps = slices.DeleteFunc(p.Gaps, func(g Gap) bool {
		if g.Failed && g.Doubtful {
			filter = true
		} else if g.Failed {
			items = append(items, g.Item)
		}
		return g.Failed
	})
	if filter && p.Operands > 0 {
		p.Items, p.Operands = p.Items[:len(p.Items)-1], p.Operands-1
	}
	return items, filter
}

// Inherit gives one of p's gaps the item of an earlier version, unless it has a later one. It reports whether that changes p, which then
// shares the item's bytes.
func (p *Patch) Inherit(g *Gap, earlier *Patch) bool {
	if g.Failed {
		return false
	}
	offer := earlier.Gap(g.Item)
	if offer == nil || offer.Failed {
		offer = &Gap{Closed: true, Filled: offer == nil && g.Item < len(earlier.Items), Time: earlier.Time, Offset: earlier.Offset}
	}
	v := g.Fallback
	if offer.Filled {
		v = earlier.Items[g.Item]
	}
	order := cmp.Or(cmp.Compare(offer.Time, g.Time), cmp.Compare(offer.Offset, g.Offset))
	if !offer.Closed || (g.Closed && order >= 0) {
		return false
	}
	g.Closed, g.Filled, g.Time, g.Offset = true, offer.Filled, offer.Time, offer.Offset
	p.Items[g.Item] = v
	return true
}

func (p *Patch) list() Value {
	return Value{kind: KindList, text: textOf(AppendValues(p.AppendHeader(nil), p.Values()...))}
}

// hasHeader reports whether the value is a version with operands or gaps. Only versions have negative offsets.
func (p *picked) hasHeader() bool {
	if p.at.Offset >= 0 || p.last || p.v.kind != KindList {
		return false
	}
	header, _ := CutPatch(sharedBytes(p.v.text))
	return header != nil
}

// patch returns the value as a Patch, or nil. One that is malformed merges as any list does, and fails when its row is made.
func (p *picked) patch() *Patch {
	out := &Patch{Time: p.at.Time, Offset: p.at.Offset}
	if p.v.kind != KindList || out.Read(CutPatch(sharedBytes(p.v.text))) != nil {
		return nil
	}
	return out
}

// inherit fills the gaps of the value from one that has lost against it.
func (p *picked) inherit(loser picked) {
	own := p.patch()
	if own == nil || len(own.Gaps) == 0 {
		return
	}
	earlier, changed := loser.patch(), false
	for i := 0; earlier != nil && i < len(own.Gaps); i++ {
		changed = own.Inherit(&own.Gaps[i], earlier) || changed
	}
	if changed {
		p.v = own.list()
	}
}

// splitFirst spreads a patch over pieces that each have one of its inherited items, or its own ones. Together those may be larger than
// any command.
func splitFirst(s *splitter, col int, payload []byte) {
	var whole picked
	var p *Patch
	if whole.mergeEncoded(open(payload)); len(payload) > s.size && whole.hasHeader() {
		p = whole.patch()
	}
	if p == nil {
		s.putWhole(col, payload)
		return
	}
	for i, g := range p.Gaps {
		if !g.Filled || len(p.Items[g.Item].text) == 0 {
			continue
		}
		piece := picked{v: p.carrier(g).list(), at: Order{Time: MaxTime, Offset: -1, Source: whole.at.Source}}
		s.putWhole(col, piece.appendTo(nil))
		s.flush()
		p.Items[g.Item] = g.Fallback
		p.Gaps[i] = Gap{Item: g.Item, Optional: g.Optional, Doubtful: g.Doubtful, Fallback: g.Fallback}
	}
	whole.v = p.list()
	s.putWhole(col, whole.appendTo(nil))
}

// carrier returns a patch that has nothing but the item of one of p's gaps. splitFirst gives it an order that loses against every version.
func (p *Patch) carrier(of Gap) *Patch {
	c := &Patch{Items: make([]Value, len(p.Items)), Operands: p.Operands, Gaps: make([]Gap, len(p.Items))}
	for i := range c.Gaps {
		c.Gaps[i].Item = i
	}
	c.Items[of.Item], c.Gaps[of.Item] = p.Items[of.Item], of
	return c
}
