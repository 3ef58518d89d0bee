package expr

import (
	"encoding/hex"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
)

// fnDescending returns a value that sorts among those of its type in the opposite order.
func fnDescending(x, _, _ crdt.Value) (crdt.Value, string) {
	switch x.Kind() {
	case crdt.KindBool:
		return crdt.Bool(!x.Bool()), ""
	case crdt.KindInt:
		if x.Int() == math.MinInt64 {
			return crdt.Float(-math.MinInt64), ""
		}
		return crdt.Int(-x.Int()), ""
	case crdt.KindFloat:
		return crdt.Float(0 - x.Float()), ""
	case crdt.KindDecimal:
		return decimalResult(decimal.Negate(x))
	case crdt.KindText, crdt.KindRaw:
		inverted := []byte(x.Text())
		for i := range inverted {
			inverted[i] = ^inverted[i]
		}
		return boundedText(hex.EncodeToString(inverted) + "z") // so a text follows those that it begins
	case crdt.KindList:
		return descendingList(x)
	}
	return x, noOrder
}

// descendingList puts a mark before each item. A null item is the least, and the end of a list comes before any item.
func descendingList(list crdt.Value) (crdt.Value, string) {
	const (
		valueMark = iota
		nullMark
		endMark
	)
	var items []crdt.Value
	for item := range list.Items() {
		if item.IsNull() {
			items = append(items, crdt.Int(nullMark))
			continue
		}
		item, reason := fnDescending(item, item, item)
		if reason != "" {
			return item, reason
		}
		items = append(items, crdt.Int(valueMark), item)
	}
	return boundedList(crdt.ListOf(append(items, crdt.Int(endMark))...))
}
