package column

import (
	"math"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// single converts a value that is not null to a column that is not nested.
func (c *conversion) single(v crdt.Value) crdt.Value {
	if c.mistyped != "" && !v.IsUnusable() && !(c.column.Type == plan.Boolean && c.database.isFlag(v)) {
		v = coerce(v, c.column.Type)
	}
	if v.IsUnusable() || v.Kind() == plainKinds[c.column.Type] {
		return v
	}
	return c.convert(v, decode.Present)
}

// orNull returns null for a value of another type, if the source asks for that. A value beyond a limit stays unusable.
func (c *conversion) orNull(v crdt.Value) crdt.Value {
	if c.mistyped == plan.ConvertOrNull && v.IsUnusable() && v != c.tooLarge {
		return crdt.Null()
	}
	return v
}

// loses reports whether a conversion has made null, false or a whole number of what was none of these.
func loses(was, is crdt.Value) bool {
	switch {
	case was.Kind() == is.Kind():
		return false
	case is.Kind() == crdt.KindBool:
		return !is.Bool() && was != crdt.Int(0) && !strings.EqualFold(strings.TrimSpace(was.Text()), "false")
	case is.Kind() == crdt.KindInt:
		return (was.Kind() == crdt.KindFloat || was.Kind() == crdt.KindDecimal) && was.Canonical() != is
	}
	return is.IsNull()
}

// isLenient reports whether a field without a column is null where it would be unusable. SQL's DATE, TIMESTAMP and NUMERIC are such
// fields, which expressions convert.
func isLenient(in *plan.Input, field int) bool {
	f := &in.Fields[field]
	return in.Reading.Mistyped == plan.ConvertOrNull && f.Type == plan.Untyped && f.Own == 0 && !f.Array && !in.Time.IsIn(field)
}

// coerce returns what a value stands for in a column of another type, by the rules of Flink's JSON. Where it stands for nothing, it stays.
func coerce(v crdt.Value, to plan.Type) crdt.Value {
	text := v.Kind() == crdt.KindText
	switch {
	case to == plan.Text && !text:
		return crdt.Text(string(v.AppendJSON(nil)))
	case to == plan.Boolean && v.Kind() != crdt.KindBool:
		return crdt.Bool(text && strings.EqualFold(strings.TrimSpace(v.Text()), "true"))
	case to == plan.Integer && text:
		if n, err := strconv.ParseInt(strings.TrimSpace(v.Text()), 10, 64); err == nil {
			return crdt.Int(n)
		}
	case to == plan.Integer && (v.Kind() == crdt.KindFloat || v.Kind() == crdt.KindDecimal) && v.Canonical().Kind() != crdt.KindInt:
		return crdt.Float(math.Trunc(v.NearestFloat()))
	case to == plan.Float && text:
		if n, err := crdt.ParseNumber(strings.TrimSpace(v.Text())); err == nil {
			return n
		}
	}
	return v
}
