package decode

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/times"
)

// Described is a document with the type that its writer gave it. What the type makes of it depends on its column: Debezium's
// timestamp is a time in one, and stays a number in another.
type Described struct {
	Document
	t *schema.Type // nil if it is not known
}

// Part describes a member of an object, or an element of an array, whose name does not matter.
func (d Described) Part(name string, part Document) Described {
	if d.t == nil {
		return Described{Document: part}
	}
	if f := d.t.Field(name); f != nil {
		return Described{part, soleBranch(f.Type)}
	}
	return Described{part, soleBranch(d.t.Items)}
}

// soleBranch returns the one type besides null that values of t have, or nil. A document does not say which branch of a union it is.
func soleBranch(t *schema.Type) (sole *schema.Type) {
	if t == nil || t.Kind != schema.Union {
		return t
	}
	for _, b := range t.Branches {
		if b.Kind == schema.Null {
			continue
		}
		if sole != nil {
			return nil
		}
		sole = b
	}
	return sole
}

// Find returns what a path of names leads to. Its document is nil if there is nothing.
func (d Described) Find(path ...string) Described {
	if len(path) == 0 {
		return d
	}
	for name, member := range d.Members() {
		if name == crdt.Text(path[0]) {
			return d.Part(path[0], member).Find(path[1:]...)
		}
	}
	return Described{}
}

func (d Described) logical() schema.Logical {
	if d.t == nil {
		return ""
	}
	return d.t.Logical
}

// Single returns the document with a number in place of one of Connect's decimals. Where digits are wanted, Debezium's decimal of a
// variable scale needs no schema.
func (d Described) Single(digits bool) Document {
	var v crdt.Value
	switch l := d.logical(); {
	case l == schema.Decimal && d.isText():
		v, _ = connectDecimal(d.Value(), int64(d.t.Scale), true)
	case l == schema.BrokenDecimal && d.isText():
		v = crdt.Unusable("a " + string(l))
	case d.IsObject() && (l == schema.VariableDecimal || (digits && variableDecimal.Match(d.Document))):
		scale := d.Find("scale").Value()
		if scale.Kind() != crdt.KindInt {
			return d.Document
		}
		v, _ = connectDecimal(d.Find("value").Value(), scale.Int(), true)
	default:
		return d.Document
	}
	return appendDocument(nil, v)
}

// Time is Value, with a text of ISO 8601 in place of a number whose type says what it counts since 1970. That is taken as UTC.
func (d Described) Time() crdt.Value {
	v, unit := d.Value(), d.logical().Unit()
	if v.Kind() != crdt.KindInt || unit.From != schema.Epoch {
		return v
	}
	if t, ok := special.TimeOf(v.Int(), time.Duration(unit.Nanos)); ok {
		return crdt.Unusable(t.String())
	}
	toMicros := newTimeUnits(d.logical(), schema.LocalMicros)
	us, state := toMicros.convert(v.Int())
	if state == Unusable || !times.InRange(times.FloorDiv(us.Int(), 1000)) {
		return crdt.Unusable(outOfRange)
	}
	return crdt.Text(times.MicroText(us.Int()))
}
