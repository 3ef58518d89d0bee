package crdt

import (
	"iter"
	"unsafe"
)

// ListOf returns a list of values, which may be null or lists themselves, but not of KindRaw or KindBig. It shares no bytes with them.
func ListOf(items ...Value) Value {
	var b []byte
	for _, item := range items {
		b = appendItem(b, item)
	}
	return Value{kind: KindList, text: unsafe.String(unsafe.SliceData(b), len(b))}
}

// appendItem is appendValue for a value that may be null.
func appendItem(b []byte, v Value) []byte {
	if v.kind == KindNull {
		return append(b, byte(KindNull))
	}
	return appendValue(b, v)
}

// item takes what appendItem wrote.
func (r *reader) item() Value {
	if len(r.B) > 0 && r.B[0] == byte(KindNull) {
		r.Byte()
		return Null()
	}
	return r.value()
}

// Items returns the items of a value of KindList, which share its bytes.
func (v Value) Items() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		r := open(unsafe.Slice(unsafe.StringData(v.text), len(v.text)))
		for len(r.B) > 0 && !r.Failed() && yield(r.item()) {
		}
	}
}

func appendList(b []byte, v Value) []byte {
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
