package crdt

import (
	"iter"
	"strings"
	"unsafe"
)

// maxListDepth bounds how deep the lists in a cell or a key nest. A list without lists has depth 1.
const maxListDepth = 16

// ListOf returns a list of values, which may be null or lists themselves, but not of KindRaw or KindBig. It shares no bytes with them.
func ListOf(items ...Value) Value {
	v, _ := AppendList(nil, items...)
	return v
}

// AppendList is ListOf with the list's bytes appended to b. The list is valid until they are overwritten.
func AppendList(b []byte, items ...Value) (Value, []byte) {
	start := len(b)
	for _, item := range items {
		b = appendItem(b, item)
	}
	return Value{kind: KindList, text: textOf(b[start:])}, b
}

// textOf returns a text that shares the bytes of b.
func textOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// sharedBytes undoes textOf. The bytes must not be changed.
func sharedBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// appendItem is appendValue for a value that may be null.
func appendItem(b []byte, v Value) []byte {
	if v.kind == KindNull {
		return append(b, byte(KindNull))
	}
	return appendValue(b, v)
}

// items returns a reader of a list's items.
func (v Value) items() reader { return open(sharedBytes(v.text)) }

// item takes what appendItem wrote. It does not look into a list.
func (r *reader) item() Value {
	switch {
	case len(r.B) == 0:
	case Kind(r.B[0]) == KindInt:
		r.B = r.B[1:]
		return Int(r.Varint())
	case Kind(r.B[0]) == KindNull:
		r.Byte()
		return Null()
	case Kind(r.B[0]) == KindList:
		r.Byte()
		return Value{kind: KindList, text: textOf(r.bytes())}
	}
	return r.value()
}

// list takes the bytes of a list, with their length before them, and checks every item.
func (r *reader) list() Value {
	v := Value{kind: KindList, text: textOf(r.bytes())}
	if !v.isList(maxListDepth) {
		r.Fail("a list that is malformed, or nests deeper than %d", maxListDepth)
		return Value{}
	}
	return v
}

// isList reports whether the bytes of v are those of a list of at most that depth.
func (v Value) isList(depth int) bool {
	if depth == 0 {
		return false
	}
	r := v.items()
	for r.skipPlain(); len(r.B) > 0; r.skipPlain() {
		if item := r.item(); item.kind == KindList && !item.isList(depth-1) {
			return false
		}
	}
	return !r.Failed()
}

// plainSize returns the size of the item that b begins with, if it is valid and of the commonest forms: a short text, or an integer
// of up to nine bytes. Else it returns 0.
func plainSize(b []byte) int {
	switch {
	case len(b) < 2:
	case Kind(b[0]) == KindText && b[1] < 0x80 && 2+int(b[1]) <= len(b):
		return 2 + int(b[1])
	case Kind(b[0]) == KindInt:
		last := 1
		for b[last] >= 0x80 && last < min(len(b)-1, 9) {
			last++
		}
		if b[last] < 0x80 && (b[last] != 0 || last == 1) {
			return last + 1
		}
	}
	return 0
}

// skipPlain passes over the items that have a plainSize, without making their values.
func (r *reader) skipPlain() {
	b := r.B
	for size := plainSize(b); size > 0; size = plainSize(b) {
		b = b[size:]
	}
	r.B = b
}

// Depth returns how deep a value of KindList nests. A list without lists has depth 1.
func (v Value) Depth() (depth int) {
	r := v.items()
	for r.skipPlain(); len(r.B) > 0; r.skipPlain() {
		if item := r.item(); item.kind == KindList {
			depth = max(depth, item.Depth())
		}
	}
	return depth + 1
}

// DeeperThan reports whether the Depth of a list is above a bound. It seldom has to read the items, since each list in it begins
// with a byte that is rare elsewhere.
func (v Value) DeeperThan(depth int) bool {
	return strings.Count(v.text, string(rune(KindList))) >= depth && v.Depth() > depth
}

// Item returns an item of a value of KindList, from 0, or null if there is no such item. It shares the list's bytes.
func (v Value) Item(i int64) Value {
	for r := v.unmarked(); len(r.B) > 0; i-- {
		if size := plainSize(r.B); size > 0 && i != 0 {
			r.B = r.B[size:]
		} else if item := r.item(); i == 0 {
			return item
		}
	}
	return Null()
}

// Items returns the items of a value of KindList, which share its bytes.
func (v Value) Items() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		r := v.unmarked()
		for len(r.B) > 0 && yield(r.item()) {
		}
	}
}

// compareLists orders lists item by item. A list comes before the longer ones that begin with it.
func compareLists(a, b Value) int {
	r, s := a.items(), b.items()
	for len(r.B) > 0 && len(s.B) > 0 {
		if c := compareQuickly(r.item(), s.item()); c != 0 {
			return c
		}
	}
	return min(len(r.B), 1) - min(len(s.B), 1)
}

// canonicalList returns a list of the canonical forms of v's items. It allocates only if one of them differs.
func canonicalList(v Value) Value {
	var b []byte // nil until an item differs
	for r := v.items(); len(r.B) > 0; {
		before := v.text[:len(v.text)-len(r.B)]
		item := r.item()
		canonical := item.Canonical()
		if b == nil && canonical != item {
			b = append(make([]byte, 0, len(v.text)), before...)
		}
		if b != nil {
			b = appendItem(b, canonical)
		}
	}
	if b != nil {
		v.text = textOf(b)
	}
	return v
}

// listEnd ends the key of a list. It is below every tag.
const listEnd = 0

// appendListKey appends tagList, the keys of the items, and listEnd.
func appendListKey(b []byte, v Value) []byte {
	b = append(b, tagList)
	for r := v.items(); len(r.B) > 0; {
		b = r.item().AppendKey(b)
	}
	return append(b, listEnd)
}

// listKeySize is keySize for a key that begins with tagList.
func listKeySize(b []byte) int {
	for n, depth := 0, 0; n < len(b) && depth <= maxListDepth; {
		size := 1
		switch b[n] {
		case tagList:
			depth++
		case listEnd:
			depth--
		default:
			size = keySize(b[n:])
		}
		if size == 0 {
			break
		}
		if n += size; depth == 0 {
			return n
		}
	}
	return 0
}

// cutListKey is CutKey for a key that begins with tagList.
func cutListKey(b []byte) (Value, []byte, error) {
	size := listKeySize(b)
	if size == 0 {
		return Value{}, nil, ErrKey
	}
	var items []byte
	for keys := b[1 : size-1]; len(keys) > 0; {
		item, rest, err := CutKey(keys)
		if err != nil {
			return Value{}, nil, err
		}
		items, keys = appendItem(items, item), rest
	}
	return Value{kind: KindList, text: textOf(items)}, b[size:], nil
}

func appendListJSON(b []byte, v Value) []byte {
	if v.IsObject() {
		return appendObjectJSON(b, v)
	}
	b = append(b, '[')
	first := len(b)
	for item := range v.Items() {
		if len(b) > first {
			b = append(b, ',')
		}
		b = item.AppendJSON(b)
	}
	return append(b, ']')
}
