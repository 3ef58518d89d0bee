package column

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/times"
)

// conversion turns what a decoder has read of a field into what the job declares. What does not fit becomes unusable, so the record is
// invalid where the job uses the field.
type conversion struct {
	sourceMap *sourcemap.Map
	slot      int
	column    plan.Column // Untyped for a field that is Exact, or shares the digits of one
	exact     bool
	texts     plan.DecimalTexts
	// ambiguous says that a text may be a decimal in base64, and the job does not say.
	ambiguous bool
	lenient   bool // see isLenient
	database  databaseRules
	// losesDigits is the doubt about a value that the column rounds, and lost says that it has just done so. Parts share both.
	losesDigits string
	lost        *bool

	// rereads says that the column is nested, converts what is mistyped, or looks for -0. Only then does the rest matter.
	rereads     bool
	mistyped    plan.Mistyped
	signedZeros bool // as in plan.ReadAs
	written     *Written
	parts       Conversions
	places      map[string]int // of a row's members among the parts
	clock       *times.Clock
	tooLarge    crdt.Value
}

// Conversions are those of some fields of an input. A job that declares nothing has none.
type Conversions []conversion

// NewConversions returns the conversions of a record's fields, and those of the fields of an element.
func NewConversions(in *plan.Input) (ofRecord, ofItem Conversions) {
	for i, f := range in.Fields {
		typed := f.Type == plan.Decimal || f.Type != plan.Untyped && in.Format != recordformat.CSV // CSV's decoder knows the other types
		if !typed && !f.Exact && !SharesDigits(in, f) && !isLenient(in, i) {
			continue
		}
		c := newConversion(in, i, f)
		c.lenient = isLenient(in, i)
		if f.Item {
			ofItem = append(ofItem, c)
		} else {
			ofRecord = append(ofRecord, c)
		}
	}
	return ofRecord, ofItem
}

func newConversion(in *plan.Input, slot int, f plan.Field) conversion {
	c := conversion{sourceMap: in.SourceMap, slot: slot, column: plan.Column{Type: f.Type, Precision: f.Precision, Scale: f.Scale}, exact: f.Exact, texts: in.Decimals,
		ambiguous: in.Decimals == "" && in.Envelope != plan.NoEnvelope && in.Format == recordformat.JSON}
	c.database = databaseRulesOf(in)
	c.openNested(in, f)
	c.shareLoss(new(bool))
	c.losesDigits = f.Name + " has more digits than its column keeps, and is rounded: declare it with the scale that it has at the source, or as " +
		in.SourceMap.Either("a decimal with more places", "NUMERIC")
	return c
}

// WithWholeKey adds the conversion of a field whose value is a record's whole key. It converts also where the input refuses mistyped values.
func (all Conversions) WithWholeKey(in *plan.Input, field int) Conversions {
	c := newConversion(in, field, in.Fields[field])
	c.mistyped = cmp.Or(c.mistyped, plan.Convert)
	return append(all, c)
}

// Fill gives each of the fields the same value, converted to its column.
func (all Conversions) Fill(row *decode.Row, v crdt.Value) {
	for i := range all {
		c := &all[i]
		converted := c.orNull(c.single(v))
		row.Values[c.slot], row.States[c.slot] = converted, StateOf(converted)
	}
}

// SharesDigits reports whether a field is read plainly, and from its digits too.
func SharesDigits(in *plan.Input, f plan.Field) bool {
	return !f.Exact && slices.ContainsFunc(in.Fields, func(other plan.Field) bool { return other.Exact && other.Name == f.Name })
}

// converter is a decoder with conversions.
type converter struct {
	decode.Decoder
	Conversions
	written *Written // nil if no conversion rereads
}

// NewDecoder returns the decoder of an input that needs no view.
func NewDecoder(in *plan.Input, layout decode.Layout) (decode.Decoder, error) {
	d, err := input.NewDecoder(in, layout)
	if all, _ := NewConversions(in); all != nil {
		c := &converter{Decoder: d, Conversions: all}
		if slices.ContainsFunc(all, func(c conversion) bool { return c.rereads }) {
			c.written = &Written{decoder: d, paths: lists.Map(in.Fields, func(f plan.Field) []string { return in.Path(f, plan.After) })}
			all.ReadFrom(c.written)
		}
		d = c
	}
	return d, err
}

// Unwrap returns the decoder of the format within one that NewDecoder has returned.
func Unwrap(d decode.Decoder) decode.Decoder {
	if c, ok := d.(*converter); ok {
		return c.Decoder
	}
	return d
}

// Decode implements decode.Decoder.
func (c *converter) Decode(record []byte, row *decode.Row) error {
	err := c.Decoder.Decode(record, row)
	if c.written != nil {
		c.written.record = record
		c.written.document = decode.Described{}
	}
	if err == nil {
		c.Apply(row)
	}
	return err
}

// plainKinds has the kind of value that a type takes as it is. The others have none.
var plainKinds = [plan.Structured + 1]crdt.Kind{plan.Text: crdt.KindText, plan.Integer: crdt.KindInt, plan.Float: crdt.KindFloat, plan.Boolean: crdt.KindBool}

// Apply converts the fields of a row in their place.
func (all Conversions) Apply(row *decode.Row) {
	for i := range all {
		c := &all[i]
		v, state := &row.Values[c.slot], &row.States[c.slot]
		if c.rereads {
			was, misfit := *v, *state == decode.Misfit
			if c.reread(v, state); misfit || loses(was, *v) {
				*state = decode.Misfit
			}
			c.reportLoss(row)
			continue
		}
		if v.Kind() == plainKinds[c.column.Type] || v.IsNull() {
			continue
		}
		if !v.IsUnusable() {
			switch converted := c.convert(*v, *state); {
			case converted.IsUnusable():
				*v, *state = converted, decode.Unusable
			case converted.Kind() != v.Kind() || converted.Kind() == crdt.KindDecimal:
				*v, *state = converted, decode.Present
			}
			c.reportLoss(row)
		}
		if c.lenient && *state == decode.Unusable {
			*v, *state = crdt.Null(), decode.Misfit
		}
	}
}

func (c *conversion) convert(v crdt.Value, state decode.State) crdt.Value {
	text := v.Kind() == crdt.KindText || v.Kind() == crdt.KindRaw
	number := !text && v.Kind() != crdt.KindBool
	switch t := c.column.Type; {
	case t == plan.Decimal && text:
		return c.fit(c.spelled(v))
	case t == plan.Decimal && number:
		return c.fit(v)
	case t == plan.Integer && number:
		return c.integer(v)
	case t == plan.Boolean && c.database.isFlag(v):
		return crdt.Bool(v.Int() == 1)
	case t == plan.Float && number, t == plan.Untyped && !c.exact && state == decode.Digits:
		if f := v.NearestFloat(); !math.IsInf(f, 0) {
			*c.lost = *c.lost || (t == plan.Float && exceedsFloat(v, f))
			return crdt.Float(f)
		}
		return c.refuse("a number that is too large")
	case t == plan.Float && text && c.database.isSpecialNumber(v):
		return specialValue(v)
	case c.exact && text:
		return c.spelled(v)
	case c.exact && number: // also an integer, whose product with 1.19 would be a float
		if d, ok := v.AsDecimal(); ok {
			return d
		}
		return v
	case t == plan.Untyped:
		return v
	case text:
		return c.refuse("a text")
	case number:
		return c.refuse("a number")
	}
	return c.refuse("true or false")
}

func (c *conversion) refuse(holds string) crdt.Value {
	return crdt.Unusable(holds + " (its column is " + c.column.TypeName() + ")")
}

// integer takes a number without a fraction, such as the 5.0 that programs write for an integer beside nulls.
func (c *conversion) integer(v crdt.Value) crdt.Value {
	if v.Kind() == crdt.KindFloat && math.Abs(v.Float()) > 1<<53 {
		return c.refuse("a float that may have lost digits")
	}
	if v = v.Canonical(); v.Kind() != crdt.KindInt {
		return c.refuse("a fraction, or a number beyond 64 bits")
	}
	return v
}

// fit gives a number the scale of its column.
func (c *conversion) fit(v crdt.Value) crdt.Value {
	if v.IsUnusable() {
		return v
	}
	d, ok := decimal.Round(v, c.column.Scale)
	if ok && decimal.Fits(d, c.column.Precision) {
		*c.lost = *c.lost || roundsOff(v, d)
		return d
	}
	if c.mistyped != "" {
		return crdt.Null()
	}
	return c.refuse("a number that is too large")
}

// spelled returns the decimal that a text stands for.
func (c *conversion) spelled(v crdt.Value) crdt.Value {
	s := v.Text()
	switch {
	case c.texts == plan.AsBase64 && c.exact:
		return crdt.Unusable("base64 without a scale (declare it as a decimal under columns)")
	case c.texts == plan.AsBase64:
		return decode.Base64Decimal(s, c.column.Scale)
	case s == special.Placeholder:
		return crdt.Unusable("Debezium's placeholder (the table needs REPLICA IDENTITY FULL)")
	case c.ambiguous && isBase64(s):
		return crdt.Unusable(fmt.Sprintf("%.24q, maybe a decimal in base64 (say %s)", s,
			c.sourceMap.Either("decimals: base64, or decimals: text", "decimals = 'base64', or decimals = 'text'")))
	}
	if d, ok := v.AsDecimal(); ok {
		return d
	}
	if c.database.isSpecialNumber(v) {
		return specialValue(v)
	}
	return crdt.Unusable(fmt.Sprintf("%.40q, a text that is no number", s))
}

func isBase64(s string) bool {
	if s == "" || len(s)%4 != 0 || strings.Contains(s, ".") {
		return false
	}
	_, err := base64.StdEncoding.DecodeString(s)
	return err == nil
}
