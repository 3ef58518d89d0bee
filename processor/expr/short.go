package expr

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/times"
)

// This file has short ways for what jobs compute most. Each takes only integers, and leaves all other values to the general way.

// outcomes has what each comparison gives if its left is less, equal or greater.
var outcomes = map[string][3]bool{
	"<": {true, false, false}, "<=": {true, true, false}, "==": {false, true, false},
	">": {false, false, true}, ">=": {false, true, true}, "!=": {true, false, true},
}

// againstInteger shortens the comparison of a field with an integer that is written out.
func againstInteger(n *Node, general evalFn) evalFn {
	holds, compares := outcomes[n.Name]
	written, _ := n.Args[1].written()
	if !compares || n.Args[0].Op != Field || written.Kind() != crdt.KindInt {
		return general
	}
	slot, other := n.Args[0].Slot, written.Int()
	return func(rec []crdt.Value) (crdt.Value, error) {
		if v := &rec[slot]; v.Kind() == crdt.KindInt {
			return crdt.Bool(holds[cmp.Compare(v.Int(), other)+1]), nil
		}
		return general(rec)
	}
}

// ofMillis shortens timestamp(field), which gives microseconds here, and millis(timestamp(field)): SQL reads and keeps its times so.
func ofMillis(n *Node, general evalFn) evalFn {
	perMilli := int64(1000)
	if n.Name == "millis" {
		n, perMilli = n.Args[0], 1
	}
	if n.Op != Call || n.Name != "timestamp" || n.Args[0].Op != Field {
		return general
	}
	field, inMillis := n.Args[0], unitOf(n) == "ms"
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, known := &rec[field.Slot], inMillis
		if field.timed && !rec[field.timeSlot].IsNull() {
			v, known = &rec[field.timeSlot], true
		}
		if known && v.Kind() == crdt.KindInt && times.InRange(v.Int()) {
			return crdt.Int(perMilli * v.Int()), nil
		}
		return general(rec)
	}
}
