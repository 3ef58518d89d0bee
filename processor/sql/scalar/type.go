package scalar

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// The tables of functions name types so often that this package has them under short names.
type (
	Type   = sqltype.Type
	Kind   = sqltype.Kind
	Nested = sqltype.Nested
)

// The base kinds, and the forms of lists.
const (
	Unknown     = sqltype.Unknown
	Bool        = sqltype.Bool
	Int         = sqltype.Int
	Float       = sqltype.Float
	Decimal     = sqltype.Decimal
	Text        = sqltype.Text
	Timestamptz = sqltype.Timestamptz
	List        = sqltype.List
	Any         = sqltype.Any

	RowForm   = sqltype.RowForm
	ArrayForm = sqltype.ArrayForm
	MapForm   = sqltype.MapForm
	PairForm  = sqltype.PairForm
)

var (
	dateType     = sqltype.Of(sqltype.Date)
	localType    = sqltype.Of(sqltype.Timestamp)
	intervalType = sqltype.Of(sqltype.Interval)
	jsonType     = sqltype.Of(sqltype.JSON)
)

// timestampKind returns the kind of timestamps without a zone, or else of those with one.
func timestampKind(local bool) Kind {
	if local {
		return sqltype.Timestamp
	}
	return Timestamptz
}

// undated returns a date's type as that of its midnight, and all else as it is.
func undated(t Type) Type {
	if t.IsDate() {
		t.Kind = sqltype.Timestamp
	}
	return t
}

var boolean = Type{Kind: Bool}

// maxDigits bounds the places of round.
const maxDigits = 18

var kinds = map[string]Kind{
	"bool": Bool, "boolean": Bool,
	"tinyint": Int, "smallint": Int, "int": Int, "integer": Int, "bigint": Int, "int2": Int, "int4": Int, "int8": Int,
	"real": Float, "float": Float, "double": Float, "double precision": Float, "float4": Float, "float8": Float,
	"decimal": Decimal, "dec": Decimal, "numeric": Decimal,
	"text": Text, "string": Text, "varchar": Text, "character varying": Text, "name": Text, "char": Text, "character": Text, "bpchar": Text,
	"timestamp": Timestamptz, "timestamp without time zone": Timestamptz, "timestamptz": Timestamptz, "timestamp with time zone": Timestamptz,
	"timestamp_ltz": Timestamptz, "timestamp with local time zone": Timestamptz,
}

const someType = "BOOLEAN, INT, BIGINT, DOUBLE, DECIMAL(p,s), TEXT, VARCHAR, DATE or TIMESTAMP; TEXT for an enum, and its base type for a domain"

// lackingTypes has what to declare for types of other systems.
var lackingTypes = map[string]string{
	"interval":            "TEXT, which can be cast to interval if it is like '90 minutes'; Debezium needs interval.handling.mode=string for it",
	"money":               "DECIMAL(19,2)",
	"enum":                "TEXT, which sorts by its letters",
	"set":                 "TEXT",
	"citext":              "TEXT, and lower() where it is compared",
	"time with time zone": "TEXT",
	"timetz":              "TEXT",
}

// TypeOf returns the type that a name stands for in a column's declaration.
func TypeOf(t sql.Type) (Type, error) {
	if t.Parts != nil {
		return nestedType(t, TypeOf)
	}
	kind, ok := kinds[t.Name]
	switch {
	case t.Name == "date":
		return dateType, nil
	case t.Name == "json", t.Name == "jsonb":
		return jsonType, nil
	case !ok:
		return Type{}, sql.Errorf(t, sql.Unsupported, cmp.Or(lackingTypes[t.Name], someType), "type %s is not supported", t.Name)
	case kind != Decimal:
		return Type{Kind: kind, Narrow: kind == Int && t.Name != "bigint" && t.Name != "int8"}, nil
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
	if a.Base() > b.Base() {
		a, b = b, a
	}
	switch {
	case a.Kind == Unknown:
		return b, true
	case a.IsInterval() || b.IsInterval():
		return intervalType, a.IsInterval() && b.IsInterval()
	case a.IsTime() && b.Kind == Any:
		return a, true
	case b.Kind == Any:
		return b, true
	case a.Nested != nil && b.Nested != nil && holds(a, b):
		return a, true
	case a.Nested != nil && b.Nested != nil:
		return b, holds(b, a)
	case a.Kind == Float && b.Kind == Decimal:
		return a, true
	case a.Kind == Decimal && b.Kind == Decimal && min(a.Scale, b.Scale) < 0:
		return Type{Kind: Decimal, Scale: -1}, true
	}
	both := Type{Kind: b.Base(), Scale: b.Scale, Fraction: b.Kind == Int && (a.Fraction || b.Fraction)}
	both.Micros = a.Micros || b.Micros
	both.Exact = b.Exact && (a.Exact || a.Kind == Int)
	both.Wide = both.Exact && (a.Wide || b.Wide)
	if a.Alias == b.Alias {
		both.Alias = a.Alias
	}
	switch {
	case a.Kind == b.Kind:
		both.Kind = a.Kind
	case a.IsLocal() && b.IsLocal():
		both.Kind = sqltype.Timestamp
	}
	both.Verbatim = a.Verbatim && b.Verbatim
	if jsonPlaces(a) == jsonPlaces(b) {
		both.Inner = a.Inner
	}
	both.OfColumn = both.IsLocal() && (a.OfColumn || b.OfColumn)
	both.Narrow = a.Narrow && b.Narrow
	both.Total = b.Kind == Int && (a.Total || b.Total)
	both.Unscaled = a.Unscaled || b.Unscaled
	if a.Kind == Decimal {
		both.Scale = max(a.Scale, b.Scale)
	}
	return both, a.Base() == b.Base() || a.Kind.IsNumber() && b.Kind.IsNumber()
}

// places returns the scale of the result of an operation on a decimal, which is not known if the decimal's is not.
func places(t Type, more int) Type {
	if t.Scale < 0 || more < 0 || t.Scale+more > expr.MaxPlaces {
		return Type{Kind: Decimal, Scale: -1}
	}
	return Type{Kind: Decimal, Scale: t.Scale + more}
}
