package crdt

import (
	"iter"
	"maps"
	"slices"
	"strings"
)

// An object is a list of names and values in turn, behind a mark. So cells, keys and aggregates treat it as any list, and only what
// prints it knows the difference.

// objectMark is the encoded first item of an object: a text that is not UTF-8, which no other list can hold.
const objectMark = string(rune(KindText)) + "\x01\xff"

// ObjectOf returns the object of names, which are texts, and their values in turn. It is of KindList, and those are its Items.
func ObjectOf(members ...Value) Value {
	_, b := AppendList([]byte(objectMark), members...)
	return Value{kind: KindList, text: textOf(b)}
}

// MapOf returns the object of a map. Its names are sorted, so equal maps are equal objects.
func MapOf(entries map[string]Value) Value {
	members := make([]Value, 0, 2*len(entries))
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		members = append(members, Text(name), entries[name])
	}
	return ObjectOf(members...)
}

// IsObject reports whether v was made by ObjectOf.
func (v Value) IsObject() bool { return v.kind == KindList && strings.HasPrefix(v.text, objectMark) }

// Members returns the names and values of an object, which share its bytes.
func (v Value) Members() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		r := v.unmarked()
		for len(r.B) > 0 && yield(r.item().text, r.item()) {
		}
	}
}

// unmarked is items without the mark of an object.
func (v Value) unmarked() reader { return open(sharedBytes(strings.TrimPrefix(v.text, objectMark))) }

func appendObjectJSON(b []byte, v Value) []byte {
	b = append(b, '{')
	first := len(b)
	for name, value := range v.Members() {
		if len(b) > first {
			b = append(b, ',')
		}
		b = value.AppendJSON(append(AppendQuoted(b, name), ':'))
	}
	return append(b, '}')
}
