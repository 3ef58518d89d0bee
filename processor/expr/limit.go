package expr

import "github.com/watershed-db/watershed/crdt"

// Bounds on the bytes of a text or a list that an expression makes. Functions that cut a text into parts have the smaller one, since
// parts take many times their size in memory.
const (
	maxText  = 1 << 20
	MaxValue = 10 << 20
)

// boundedText returns a text that a function has made, unless it is too long.
func boundedText(s string) (crdt.Value, string) {
	if len(s) > MaxValue {
		return crdt.Null(), longerText
	}
	return crdt.Text(s), ""
}

// boundedList returns a list that a function has made, if row could have made it too.
func boundedList(v crdt.Value) (crdt.Value, string) {
	if len(v.Text()) > MaxValue || v.Depth() > maxRowDepth {
		return crdt.Null(), largeList
	}
	return v, ""
}
