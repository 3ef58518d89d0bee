package relay

import "github.com/watershed-db/watershed/crdt"

// Mirror hears what each single row gives to the aggregates that a Relay feeds.
type Mirror interface {
	// Follows reports whether it wants to hear of the slots of a time.
	Follows(time int64) bool
	// Note takes the cell of one row. sign is 1 if that is added, and -1 if it is withdrawn. It must not keep the key or the cell.
	Note(slot crdt.Slot, cell []byte, sign int)
}

// tellMirror passes on what is given to some batches.
func (r *Relay) tellMirror(into *batches, schema *crdt.Schema) {
	if r.single == nil {
		r.single = crdt.NewCell(schema)
	}
	c := &r.given
	r.single.Reset()
	r.single.Touch(c.At.Time)
	for i, v := range c.Values {
		r.single.Add(c.Column+i, v, c.At)
	}
	r.encoded = r.single.AppendTo(r.encoded[:0])
	sign := 1
	if into == &r.withdrawn {
		sign = -1
	}
	r.Mirror.Note(c.Slot, r.encoded, sign)
}
