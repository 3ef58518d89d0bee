package query

import (
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/sqltype"
)

const timeLayout = "2006-01-02T15:04:05.000Z"

// Time returns the value of a time in Unix milliseconds.
func Time(ms int64) crdt.Value { return crdt.Text(time.UnixMilli(ms).UTC().Format(timeLayout)) }

// Millis undoes Time, and cuts microseconds off. It reports whether v is a time.
func Millis(v crdt.Value) (int64, bool) {
	if v.Kind() != crdt.KindText {
		return 0, false
	}
	t, err := time.Parse(time.RFC3339, v.Text())
	return t.UnixMilli(), err == nil
}

// Conform returns v as a Column of that type holds it, and reports whether it can. A job's rows are less strict: a sum may be an integer in
// one and a float in the next.
func Conform(v crdt.Value, t sqltype.Type) (crdt.Value, bool) {
	kind := v.Kind()
	if kind == crdt.KindNull {
		return v, true
	}
	if _, ok := special.Number(v.Text()); ok && (t.Kind == sqltype.Float || t.Kind == sqltype.Decimal) {
		return v, true
	}
	switch t.Base() {
	case sqltype.Bool:
		return v, kind == crdt.KindBool
	case sqltype.Int:
		v = v.Canonical()
		return v, v.Kind() == crdt.KindInt
	case sqltype.Float:
		return floatOf(v)
	case sqltype.Decimal:
		return decimalOf(v)
	case sqltype.Text:
		if kind != crdt.KindText {
			return crdt.Text(string(v.AppendJSON(nil))), true
		}
	case sqltype.Timestamptz:
		if kind == crdt.KindText && strings.Count(v.Text(), "-") > 1 && !strings.Contains(v.Text(), ":") { // so an array holds a date
			return crdt.Text(v.Text() + "T00:00:00.000Z"), true
		}
		return v, kind == crdt.KindText
	case sqltype.List:
		return v, kind == crdt.KindList
	case sqltype.Any:
		if kind == crdt.KindBig {
			return decimalOf(v)
		}
	}
	return v, true
}

func floatOf(v crdt.Value) (crdt.Value, bool) {
	switch v.Kind() {
	case crdt.KindInt:
		return crdt.Float(float64(v.Int())), true
	case crdt.KindDecimal:
		f, _ := strconv.ParseFloat(string(v.AppendJSON(nil)), 64) // every decimal is within the range of floats
		return crdt.Float(f), true
	}
	return v, v.Kind() == crdt.KindFloat
}

func decimalOf(v crdt.Value) (crdt.Value, bool) {
	switch v.Kind() {
	case crdt.KindInt:
		return crdt.DecimalOf(v.Int(), 0), true
	case crdt.KindFloat, crdt.KindBig:
		var room [32]byte
		if d, ok := crdt.ParseDecimal(string(v.AppendJSON(room[:0]))); ok {
			return d, true
		}
		return v, v.Kind() == crdt.KindFloat
	}
	return v, v.Kind() == crdt.KindDecimal
}
