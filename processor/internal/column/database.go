package column

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// databaseRules say how an input reads the values of a database's columns.
type databaseRules struct {
	apply      bool // the input is plan.Input.OfDatabase
	flags      bool // MySQL's BOOLEAN is a TINYINT, so Debezium writes 0 and 1
	quotesJSON bool // Debezium writes JSON as a text, also where no schema says so
	specials   bool // NaN and the like are known as such, so that a job can copy them
	foreign    bool // another engine's reader has unquoted what that engine does
}

func databaseRulesOf(in *plan.Input) databaseRules {
	if !in.OfDatabase {
		return databaseRules{}
	}
	envelope := cmp.Or(in.KeyOf, in.Envelope)
	debezium := plan.HasImages(envelope)
	unwrapped := envelope == plan.Upsert && in.Reading.Mistyped == "" // else 1 is false, as in Flink
	specials := (debezium || unwrapped) && in.Reading.Mistyped == "" && in.Reading.As.Value == ""
	return databaseRules{apply: true, flags: debezium || unwrapped, quotesJSON: debezium, specials: specials, foreign: in.Reading.As.Value != ""}
}

func (r databaseRules) isFlag(v crdt.Value) bool {
	return r.flags && (v == crdt.Int(0) || v == crdt.Int(1))
}

func (r databaseRules) isQuoted(d decode.Described) bool {
	return r.apply && !r.foreign && (r.quotesJSON || d.IsQuotedJSON())
}

func (r databaseRules) isSpecialNumber(v crdt.Value) bool {
	_, ok := special.Number(v.Text())
	return ok && r.specials
}

// specialValue returns what no expression can use, and the function copied recognizes.
func specialValue(v crdt.Value) crdt.Value {
	text, _ := special.Text(v.Text())
	return crdt.Unusable(text)
}

// specialPart returns a part of a nested value as a text if it is special. Whatever reads that part converts it, and so fails.
func (c *conversion) specialPart(d decode.Described) (_ crdt.Value, ok bool) {
	v, n := d.Time(), c.column.Nested
	var t special.Time
	switch {
	case !c.database.specials:
		return v, false
	case c.column.Type == plan.Float, c.column.Type == plan.Decimal && c.texts == plan.AsDigits, n != nil && n.Form == plan.NumericForm:
		f, ok := special.Number(v.Text())
		return crdt.Text(special.NumberText(f)), ok
	case n == nil || (n.Form != plan.DateForm && n.Form != plan.TimeForm && n.Form != plan.MicroTimeForm):
		return v, false
	case v.Kind() != crdt.KindInt:
		t, ok = special.ParseTime(v.Text())
	case n.Form == plan.DateForm:
		t, ok = special.TimeOf(v.Int(), special.Day)
	default:
		t, ok = special.TimeOf(v.Int(), time.Duration(unitNanos[n.Clock.Unit]))
	}
	if n.Form == plan.DateForm {
		return crdt.Text(t.Format(time.DateOnly)), ok
	}
	return crdt.Text(t.String()), ok
}

var unitNanos = map[string]int64{"s": 1e9, "ms": 1e6, "us": 1e3, "ns": 1}

// ofDatabase converts a single value to one of plan.DatabaseForms.
func (c *conversion) ofDatabase(d decode.Described) crdt.Value {
	v, n := d.Value(), c.column.Nested
	var converted crdt.Value
	var ok bool
	switch n.Form {
	case plan.BytesForm:
		converted, ok = bytesOf(v)
	case plan.UUIDForm:
		var id string
		id, ok = expr.CanonicalUUID(v.Text())
		converted = crdt.Text(id)
	case plan.TimeOfDayForm:
		converted, ok = timeOfDay(d.TimeOfDay(unitNanos[n.Clock.Unit]))
	case plan.UnsignedForm:
		converted, ok = unsigned(d.Single(true).Value())
	case plan.BitsForm:
		converted, ok = bitsOf(v)
	}
	if !ok {
		return c.refuse(fmt.Sprintf("%.40s", v.AppendJSON(nil)))
	}
	return converted
}

// bytesOf reads base64, or what it has made of that: the rows of another job have it.
func bytesOf(v crdt.Value) (crdt.Value, bool) {
	const prefix = `\x`
	read := base64.StdEncoding.DecodeString
	digits, isHex := strings.CutPrefix(v.Text(), prefix)
	if isHex {
		read = hex.DecodeString
	}
	b, err := read(digits)
	return crdt.Text(prefix + hex.EncodeToString(b)), err == nil && v.Kind() == crdt.KindText
}

// timeOfDay keeps a text that is beyond a day, so that only the expression which reads it fails, and a table keeps the row.
func timeOfDay(v crdt.Value) (crdt.Value, bool) {
	if canonical, ok := expr.CanonicalTimeOfDay(v.Text()); ok && v.Kind() == crdt.KindText {
		return crdt.Text(canonical), true
	}
	return v, v.Kind() == crdt.KindText
}

// unsigned undoes the overflow of Java's long, in which Debezium writes a BIGINT UNSIGNED by default.
func unsigned(v crdt.Value) (crdt.Value, bool) {
	if v.Kind() == crdt.KindInt {
		return crdt.BigDecimalOf(new(big.Int).SetUint64(uint64(v.Int())), 0)
	}
	return v, v.Kind() == crdt.KindDecimal && v.Scale() == 0 && v.BigUnits().IsUint64()
}

func bitsOf(v crdt.Value) (crdt.Value, bool) {
	if v.Kind() != crdt.KindText {
		return unsigned(v)
	}
	b, err := base64.StdEncoding.DecodeString(v.Text())
	b = bytes.TrimRight(b, "\x00")
	if err != nil || len(b) > 8 {
		return v, false
	}
	slices.Reverse(b)
	return crdt.BigDecimalOf(new(big.Int).SetBytes(b), 0)
}
