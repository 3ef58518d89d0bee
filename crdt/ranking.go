package crdt

import (
	"cmp"
	"slices"
	"strings"
	"unsafe"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/aggregate"
)

// ranking is the accumulator of argmin, argmax, bottomn, topn and collect: the first entries in an order in which each has its own place.
//
// Whether an entry is kept depends only on those before it, and more of them never make room for it. So what any part of the entries
// drops, the whole drops too, and grouping does not show.
type ranking struct {
	op      Op
	param   aggregate.Param
	bytes   int     // the weight of all entries
	entries []entry // in order
}

// entry is what one row of a record has added.
type entry struct {
	by    Value  // shares the bytes of items; null for collect
	items string // of the list [by, x], or [x] for collect
	at    Order
	row   uint32 // which of its record's rows
}

const (
	// maxRankingBytes bounds the weight of a ranking. The entry that reaches it is the last one. Leaving out one that doesn't fit would let
	// a smaller one behind it in, but only in some groupings.
	maxRankingBytes = 1 << 20
	// maxRoomyBytes takes its place with aggregate.Roomy.
	maxRoomyBytes = 16 << 20
	// entryWeight is what an entry weighs besides its values. The names of sources don't count, so they change no result.
	entryWeight = 32
)

func newRanking(op Op, p aggregate.Param) accumulator { return &ranking{op: op, param: p} }

func (k *ranking) room() int {
	if k.param&aggregate.Roomy != 0 {
		return maxRoomyBytes
	}
	return maxRankingBytes
}

func (e *entry) weight() int { return entryWeight + len(e.items) }

func (e *entry) read() reader { return Value{kind: KindList, text: e.items}.items() }

// own makes the entry share no bytes.
func (e *entry) own() {
	e.items = strings.Clone(e.items)
	if e.by.text != "" {
		r := e.read()
		e.by = r.item()
	}
}

// cutEntry reads the values of an entry from the start of a list, and returns the reader behind them. That has failed if they are missing.
func cutEntry(op Op, list Value) (entry, reader) {
	var e entry
	r := list.items()
	first := r.item()
	if op != OpCollect {
		e.by = first
		r.item()
	}
	if first.IsNull() {
		r.Fail("an entry of null")
	}
	e.items = list.text[:len(list.text)-len(r.B)]
	return e, r
}

// isEntry reports whether v is what ranking.add takes.
func isEntry(op Op, v Value) bool {
	if v.kind != KindList {
		return false
	}
	_, r := cutEntry(op, v)
	if len(r.B) > 0 && r.item().kind != KindInt {
		return false
	}
	return r.Done() == nil
}

// compare orders entries by value, then by record and row. Those of one row, which real data never has, are ordered by their bytes.
func (k *ranking) compare(a, b *entry) int {
	if c := compareQuickly(a.by, b.by); c != 0 {
		if k.op == OpArgMax || k.op == OpTopN {
			return -c
		}
		return c
	}
	if c := a.at.Compare(b.at); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.row, b.row), strings.Compare(a.items, b.items))
}

// compareQuickly is Compare, with a shorter way for what is ranked most.
func compareQuickly(a, b Value) int {
	switch {
	case a.kind == KindInt && b.kind == KindInt:
		return cmp.Compare(a.Int(), b.Int())
	case a.kind == KindFloat && b.kind == KindFloat:
		return cmp.Compare(a.Float(), b.Float())
	}
	return Compare(a, b)
}

// keeps reports whether e is kept behind the first i entries, which have that weight.
func (k *ranking) keeps(e *entry, i, weight int) bool {
	n := k.param.Length()
	return weight < k.room() && (i < n || k.param.Ties() && compareQuickly(e.by, k.entries[n-1].by) == 0)
}

// admits reports whether adding e changes the ranking.
func (k *ranking) admits(e *entry) bool {
	n := len(k.entries)
	return k.keeps(e, n, k.bytes) || n > 0 && k.compare(e, &k.entries[n-1]) < 0
}

func (k *ranking) add(v Value, at Order) {
	e, r := cutEntry(k.op, v)
	e.at = at
	if len(r.B) > 0 {
		e.row = uint32(r.item().Int())
	}
	if !k.admits(&e) {
		return
	}
	if last := len(k.entries) - 1; last+1 == k.param.Length() && !k.param.Ties() { // it goes anyway, and e takes its memory
		k.bytes -= k.entries[last].weight()
		k.entries = k.entries[:last]
	}
	e.own()
	k.absorb([]entry{e})
}

// absorb adds entries that are in order. It keeps their bytes, which never change.
func (k *ranking) absorb(more []entry) {
	left := len(k.entries)          // those that have not moved yet
	if left == 1 && len(more) > 0 { // most rankings that get a second entry become full
		k.entries = slices.Grow(k.entries, min(k.param.Length(), 15))
	}
	k.entries = append(k.entries, more...)
	for i := len(more) - 1; i >= 0; i-- {
		at := k.place(&more[i], left)
		copy(k.entries[at+i+1:], k.entries[at:left])
		k.entries[at+i], left = more[i], at
		k.bytes += more[i].weight()
	}
	for last := len(k.entries) - 1; last > 0; last-- {
		e := &k.entries[last]
		before := k.bytes - e.weight()
		if k.keeps(e, last, before) {
			break
		}
		k.entries, k.bytes = slices.Delete(k.entries, last, last+1), before
	}
}

// place returns how many of the first n entries do not come after e.
func (k *ranking) place(e *entry, n int) int {
	low := 0
	for low < n {
		if middle := (low + n) / 2; k.compare(&k.entries[middle], e) <= 0 {
			low = middle + 1
		} else {
			n = middle
		}
	}
	return low
}

// admitted returns the first of some entries in order, up to one that the ranking does not admit.
func (k *ranking) admitted(entries []entry) []entry {
	for i := range entries {
		if !k.admits(&entries[i]) {
			return entries[:i]
		}
	}
	return entries
}

func (k *ranking) merge(o accumulator) { k.absorb(k.admitted(o.(*ranking).entries)) }

// fewEntries is how many entries are decoded on the stack.
const fewEntries = 16

func (k *ranking) mergeEncoded(r reader) reader {
	more := k.admitted(r.entries(make([]entry, 0, fewEntries), k.op, k.param))
	for i := range more {
		more[i].own()
	}
	k.absorb(more)
	return r
}

// entries takes what ranking.appendTo wrote, into an empty slice. Their values share the buffer's bytes. After a failure there are none.
func (r *reader) entries(room []entry, op Op, p aggregate.Param) []entry {
	o := ranking{op: op, param: p, entries: room}
	for n := r.count(); n > 0; n-- {
		e, i := r.entry(op), len(o.entries)
		if !r.Failed() && (!o.keeps(&e, i, o.bytes) || i > 0 && o.compare(&o.entries[i-1], &e) > 0) {
			r.Fail("a ranking that is too long, or out of order")
		}
		if r.Failed() {
			return nil
		}
		o.entries, o.bytes = append(o.entries, e), o.bytes+e.weight()
	}
	return o.entries
}

// entry takes what appendEntry wrote. Its values share the buffer's bytes.
func (r *reader) entry(op Op) entry {
	e, rest := cutEntry(op, r.list())
	if rest.Done() != nil {
		r.Fail("an entry of other values")
	}
	e.at = Order{Time: r.Varint(), Offset: r.Varint()}
	e.row, e.at.Source = r.Uint32(), r.sharedSource()
	return e
}

func appendEntry(b []byte, e *entry) []byte {
	b = appendVarint(appendVarint(wire.AppendBytes(b, e.items), e.at.Time), e.at.Offset)
	return AppendSource(appendUvarint(b, uint64(e.row)), *e.at.Source)
}

func (k *ranking) appendTo(b []byte) []byte {
	b = appendUvarint(b, uint64(len(k.entries)))
	for i := range k.entries {
		b = appendEntry(b, &k.entries[i])
	}
	return b
}

// splitRanking cuts a valid encoding between entries.
func splitRanking(s *splitter, col int, payload []byte) {
	r := open(payload)
	var piece []byte
	var entries uint64 // in it
	flush := func() {
		if entries > 0 {
			s.put(col, append(appendUvarint(nil, entries), piece...))
			piece, entries = piece[:0], 0
		}
	}
	for n := r.count(); n > 0 && s.each != nil; n-- {
		from := r.B
		r.entry(s.columns[col].op)
		size := len(from) - len(r.B)
		if s.held+len(piece)+size > s.size {
			flush()
			s.makeRoom(size)
		}
		piece, entries = append(piece, from[:size]...), entries+1
	}
	flush()
}

func (k *ranking) result() Value {
	var b []byte
	for i := range k.entries {
		r := k.entries[i].read()
		if k.op != OpCollect {
			r.item()
		}
		if k.op == OpArgMin || k.op == OpArgMax {
			return r.item()
		}
		if b == nil {
			b = make([]byte, 0, k.bytes-entryWeight*len(k.entries))
		}
		b = append(b, r.B...)
	}
	return Value{kind: KindList, text: textOf(b)}
}

func (k *ranking) clone() extension {
	c := *k
	c.entries = slices.Clone(k.entries)
	return &c
}

func (k *ranking) size() int {
	return 48 + int(unsafe.Sizeof(entry{}))*cap(k.entries) + k.bytes - entryWeight*len(k.entries)
}
