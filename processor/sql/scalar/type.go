package scalar

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// Kind is a type without its parameters.
type Kind uint8

// The kinds. Int has 64 bits, and Time is an instant.
const (
	Unknown Kind = iota // an untyped literal, NULL or parameter
	Bool
	Int
	Float
	Decimal
	Text
	Time
	List
	Any // a column whose values may be of any kind
)

func (k Kind) numeric() bool { return k == Int || k == Float || k == Decimal }

// Type is the type of an expression. Compare types by their Kind and Scale.
type Type struct {
	Kind   Kind
	Scale  int  // of a Decimal; -1 if it is not known
	Micros bool // a Time that may have microseconds
	// Nested is what a List holds, or nil if that is not known.
	Nested *Nested
	Alias  string // only in reads: a type of PostgreSQL's catalog with values of this Kind, such as oid

	local    bool    // a Time that PostgreSQL has without a zone, which AT TIME ZONE reads as a local one
	declared bool    // a local Time that is a column, or one of its values
	fraction bool    // an Int that is no integer to PostgreSQL, as what extract gives: / keeps the fraction
	exact    bool    // a Float that is a numeric to PostgreSQL, as an average of integers is: its halves round away from zero
	date     bool    // a Time that is a date to PostgreSQL
	narrow   bool    // an Int of at most 32 bits to PostgreSQL, whose sum is a bigint
	total    bool    // an Int that is a numeric to PostgreSQL, as a sum of bigints is: it may pass 64 bits, and / keeps the fraction
	unscaled bool    // a Decimal that is computed from a total, so a job file may not know its scale
	tally    bool    // an Int that is a count, or a sum of narrow ones: a float holds it
	wide     bool    // a Float that is a decimal where a float would lose units, as an average of bigints is
	interval bool    // a Text that times.IntervalText has written
	json     bool    // a Text that is JSON
	textual  textual // of a Text that is a UUID or a TIME
	items    Kind    // of a List that an aggregate has collected
	inner    *Nested // what a List without Nested holds. It tells where that has JSON or local times, and what an aggregate's array can be cast to
}

// The types that share their Kind with others.
var (
	Date      = Type{Kind: Time, local: true, date: true} // its values are midnights of UTC
	LocalTime = Type{Kind: Time, Micros: true, local: true}
	Interval  = Type{Kind: Text, interval: true} // its values sort only when they are packed
	JSON      = Type{Kind: Text, json: true}
)

// IsDate reports whether the type is Date.
func (t Type) IsDate() bool { return t.date }

// IsLocal reports whether the type is a date, or a time without a zone.
func (t Type) IsLocal() bool { return t.local }

// IsInterval reports whether the type is Interval.
func (t Type) IsInterval() bool { return t.interval }

// IsJSON reports whether the type is JSON.
func (t Type) IsJSON() bool { return t.json }

var boolean = Type{Kind: Bool}

// maxDigits bounds the places of round.
const maxDigits = 18

// String returns the type's name in SQL.
func (t Type) String() string {
	switch {
	case t.interval:
		return "interval"
	case t.IsTextual():
		return string(t.textual)
	case t.json:
		return "json"
	case t.date:
		return "date"
	}
	return [...]string{"unknown", "boolean", "bigint", "double precision", "numeric", "text", "timestamp", "a list", "of any type"}[t.Kind]
}

var kinds = map[string]Kind{
	"bool": Bool, "boolean": Bool,
	"tinyint": Int, "smallint": Int, "int": Int, "integer": Int, "bigint": Int, "int2": Int, "int4": Int, "int8": Int,
	"real": Float, "float": Float, "double": Float, "double precision": Float, "float4": Float, "float8": Float,
	"decimal": Decimal, "dec": Decimal, "numeric": Decimal,
	"text": Text, "string": Text, "varchar": Text, "character varying": Text, "name": Text, "char": Text, "character": Text, "bpchar": Text,
	"timestamp": Time, "timestamp without time zone": Time, "timestamptz": Time, "timestamp with time zone": Time,
	"timestamp_ltz": Time, "timestamp with local time zone": Time,
}

// TypeOf returns the type that a name stands for in a column's declaration.
func TypeOf(t sql.Type) (Type, error) {
	if t.Parts != nil {
		return nestedType(t, TypeOf)
	}
	kind, ok := kinds[t.Name]
	switch {
	case t.Name == "date":
		return Date, nil
	case t.Name == "json", t.Name == "jsonb":
		return JSON, nil
	case !ok:
		return Type{}, sql.Errorf(t, sql.Unsupported, "BOOLEAN, INT, BIGINT, DOUBLE, DECIMAL(p,s), TEXT, VARCHAR, DATE or TIMESTAMP", "type %s is not supported", t.Name)
	case kind != Decimal:
		return Type{Kind: kind, narrow: kind == Int && t.Name != "bigint" && t.Name != "int8"}, nil
	case len(t.Args) == 0:
		return Type{Kind: Decimal, Scale: -1}, nil
	}
	precision, scale := t.Args[0], 0
	if len(t.Args) > 1 {
		scale = t.Args[1]
	}
	if len(t.Args) > 2 || precision < 1 || precision > expr.MaxPlaces || scale < 0 || scale > precision {
		return Type{}, sql.Errorf(t, sql.WrongValue, fmt.Sprintf("DECIMAL(p,s) with p from 1 to %d, and s from 0 to p", expr.MaxPlaces), "a decimal of %d digits and %d places", precision, scale)
	}
	return Type{Kind: Decimal, Scale: scale}, nil
}

// common returns the type that holds the values of two, and whether there is one.
func common(a, b Type) (Type, bool) {
	if a.Kind > b.Kind {
		a, b = b, a
	}
	switch {
	case a.Kind == Unknown:
		return b, true
	case a.interval || b.interval:
		return Interval, a.interval && b.interval
	case a.Kind == Time && b.Kind == Any:
		return a, true
	case b.Kind == Any:
		return b, true
	case a.Nested != nil && b.Nested != nil && a.holds(b):
		return a, true
	case a.Nested != nil && b.Nested != nil:
		return b, b.holds(a)
	case a.Kind == Float && b.Kind == Decimal:
		return a, true
	case a.Kind == Decimal && b.Kind == Decimal && min(a.Scale, b.Scale) < 0:
		return Type{Kind: Decimal, Scale: -1}, true
	}
	both := Type{Kind: b.Kind, Scale: b.Scale, local: a.local && b.local, fraction: b.Kind == Int && (a.fraction || b.fraction)}
	both.Micros = a.Micros || b.Micros
	both.exact = b.exact && (a.exact || a.Kind == Int)
	both.wide = both.exact && (a.wide || b.wide)
	if a.Alias == b.Alias {
		both.Alias = a.Alias
	}
	if a.textual == b.textual {
		both.textual = a.textual
	}
	both.json = a.json && b.json
	if both.json {
		both.Alias = cmp.Or(a.Alias, b.Alias)
	}
	if a.jsonPlaces() == b.jsonPlaces() {
		both.inner = a.inner
	}
	both.declared = both.local && (a.declared || b.declared)
	both.date = a.date && b.date
	both.narrow = a.narrow && b.narrow
	both.total = b.Kind == Int && (a.total || b.total)
	both.unscaled = a.unscaled || b.unscaled
	if a.Kind == Decimal {
		both.Scale = max(a.Scale, b.Scale)
	}
	return both, a.Kind == b.Kind || a.Kind.numeric() && b.Kind.numeric()
}

// places returns the scale of the result of an operation on a decimal, which is not known if the decimal's is not.
func (t Type) places(more int) Type {
	if t.Scale < 0 || more < 0 || t.Scale+more > expr.MaxPlaces {
		return Type{Kind: Decimal, Scale: -1}
	}
	return Type{Kind: Decimal, Scale: t.Scale + more}
}
