package decode

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/times"
)

// parts are the first fields of a message that stands for one value, by their numbers.
type parts struct {
	numbers [5]int64
	bytes   [5][]byte
}

// partsOf reads a message up to end.
func (s *scan) partsOf(end int) (p parts) {
	for number, wire := s.tag(end); number != 0; number, wire = s.tag(end) {
		switch known := int(number) < len(p.numbers); {
		case known && wire == protowire.VarintType:
			p.numbers[number] = int64(s.uvarint())
		case known && wire == protowire.BytesType:
			p.bytes[number] = s.take(s.uvarint())
		default:
			s.skipField(number, wire)
		}
	}
	return p
}

// isValue reports whether messageValue reads messages of a logical type.
func isValue(l schema.Logical) bool {
	return l == schema.Timestamp || l == schema.Span || l == schema.Date || l == schema.TimeOfDay || l == schema.TextDecimal || l == schema.VariableDecimal
}

// maxSpan is the longest google.protobuf.Duration, in seconds.
const maxSpan = 315_576_000_000

// messageValue sets a field to what a message of type t stands for, if it is within that type's range.
func (s *scan) messageValue(slot int, t *schema.Type, p *parts) {
	s.row.spoil(slot, outOfRange)
	within := func(number int, least, most int64) bool {
		return p.numbers[number] >= least && p.numbers[number] <= most
	}
	switch n := &p.numbers; t.Logical {
	case schema.Timestamp:
		if within(1, times.Min/1000, times.Max/1000) && within(2, 0, 1e9-1) {
			s.instant(slot, n[1]*1000+n[2]/1e6)
			s.row.SetMicros(slot, n[2]/1000%1000)
		}
	case schema.Span:
		if within(1, -maxSpan, maxSpan) && within(2, 1-1e9, 1e9-1) {
			s.row.set(slot, crdt.Int(n[1]*1000+n[2]/1e6))
		}
	case schema.TimeOfDay:
		if within(1, 0, 24) && within(2, 0, 59) && within(3, 0, 60) && within(4, 0, 1e9-1) {
			s.row.set(slot, crdt.Int(((n[1]*60+n[2])*60+n[3])*1000+n[4]/1e6))
		}
	case schema.Date:
		if within(1, 1, 9999) && times.IsDate(int(n[1]), int(n[2]), int(n[3])) {
			s.setScratchText(slot, fmt.Appendf(s.scratch, "%04d-%02d-%02d", n[1], n[2], n[3]))
		}
	case schema.TextDecimal:
		text := cmp.Or(string(p.bytes[1]), "0")
		switch v, err := crdt.ParseNumber(text); {
		case err != nil:
			s.row.spoil(slot, "a decimal that spells no number")
		case s.exact && v.Kind() != crdt.KindInt:
			s.row.Values[slot], s.row.States[slot] = exactly(text)
		default:
			s.row.set(slot, v)
		}
	default:
		if digits, scale := int(t.Field("value").Number), int(t.Field("scale").Number); max(digits, scale) < len(n) && min(digits, scale) > 0 {
			s.decimal(slot, p.bytes[digits], int64(int32(n[scale])))
		} else {
			s.row.spoil(slot, anObject)
		}
	}
}

// likeJSON returns the fields of google.protobuf.Struct, Value or ListValue that hold what a job wants of it. Several may fill one slot: a Value
// has only one of them.
func likeJSON(t *schema.Type, want *schema.Want) *schema.Want {
	out := &schema.Want{Path: want.Path, Slot: -1}
	add := func(name string, w schema.Want) {
		w.Name, w.Path = name, want.Path
		out.Members = append(out.Members, &w)
	}
	var members []*schema.Want
	for _, m := range want.Members {
		if t.Within(m.Name) == nil {
			out.Members = append(out.Members, m)
		} else {
			members = append(members, m)
		}
	}
	switch t.Logical {
	case schema.Struct:
		add("fields", schema.Want{Slot: -1, Members: members})
	case schema.DynamicList:
		add("values", schema.Want{Slot: want.Slot, Item: want.Item})
	default:
		add("struct_value", schema.Want{Slot: want.Slot, Members: members})
		add("list_value", schema.Want{Slot: want.Slot, Item: want.Item})
		for _, name := range []string{"number_value", "string_value", "bool_value"} {
			add(name, schema.Want{Slot: want.Slot})
		}
	}
	return out
}
