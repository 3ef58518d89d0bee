package expr

import "github.com/watershed-db/watershed/crdt"

// Bounds on the bytes of a text or a list that an expression makes. Functions that cut a text into parts always have the smaller one, since
// parts take many times their size in memory.
const (
	maxText       = 1 << 20
	MaxLargeValue = 10 << 20
)

// MaxValue returns the bound of a job with or without large rows.
func MaxValue(large bool) int {
	if large {
		return MaxLargeValue
	}
	return maxText
}

// limit is a MaxValue. The functions that keep to it are its methods.
type limit int

func (k *Checker) limit() limit { return limit(MaxValue(k.LargeValues)) }

// exceeded is the reason for a longer text.
func (l limit) exceeded() string {
	if l == MaxLargeValue {
		return longerText
	}
	return longText
}

// text returns a text that a function has made, unless it is too long.
func (l limit) text(s string) (crdt.Value, string) {
	if len(s) > int(l) {
		return crdt.Null(), l.exceeded()
	}
	return crdt.Text(s), ""
}

// list returns a list that a function has made, if row could have made it too.
func (l limit) list(v crdt.Value) (crdt.Value, string) {
	if len(v.Text()) > int(l) || v.Depth() > maxRowDepth {
		return crdt.Null(), largeList
	}
	return v, ""
}
