package pgcatalog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Type is a type of PostgreSQL.
type Type struct {
	OID         uint32
	Name, Short string // as SQL writes it, and as pg_type has it
	Size        int16  // -1 if it varies
	category    string
	array       uint32 // the OID of its arrays
}

// The types that columns have, beside arrays of them.
var (
	Bool        = Type{16, "boolean", "bool", 1, "B", 1000}
	Char        = Type{18, `"char"`, "char", 1, "Z", 1002}
	Bigint      = Type{20, "bigint", "int8", 8, "N", 1016}
	Text        = Type{25, "text", "text", -1, "S", 1009}
	OID         = Type{26, "oid", "oid", 4, "N", 1028}
	JSON        = Type{114, "json", "json", -1, "U", 199}
	Double      = Type{701, "double precision", "float8", 8, "N", 1022}
	Date        = Type{1082, "date", "date", 4, "D", 1182}
	Timestamp   = Type{1114, "timestamp without time zone", "timestamp", 8, "D", 1115}
	Timestamptz = Type{1184, "timestamp with time zone", "timestamptz", 8, "D", 1185}
	Interval    = Type{1186, "interval", "interval", 16, "T", 1187}
	Numeric     = Type{1700, "numeric", "numeric", -1, "N", 1231}
	JSONB       = Type{3802, "jsonb", "jsonb", -1, "U", 3807}
)

// elements has those types, and the others that parameters may have.
var elements = []Type{
	Bool, Char, Bigint, Text, OID, JSON, Double, Date, Timestamp, Timestamptz, Interval, Numeric, JSONB,
	{19, "name", "name", 64, "S", 1003},
	{21, "smallint", "int2", 2, "N", 1005},
	{23, "integer", "int4", 4, "N", 1007},
	{700, "real", "float4", 4, "N", 1021},
	{1042, "character", "bpchar", -1, "S", 1014},
	{1043, "character varying", "varchar", -1, "S", 1015},
	{2950, "uuid", "uuid", 16, "U", 2951},
}

var types = slices.Concat(elements, lists.Map(elements, arrayOf))

func arrayOf(t Type) Type {
	return Type{OID: t.array, Name: t.Name + "[]", Short: "_" + t.Short, Size: -1, category: "A"}
}

// function returns the name of the type's function in, out, recv or send. Drivers such as ADBC choose their decoders by these names.
func (t Type) function(role string) string {
	switch {
	case t.category == "A":
		return "array_" + role
	case slices.Contains([]string{"json", "jsonb", "date", "timestamp", "timestamptz", "interval", "numeric", "uuid"}, t.Short):
		return t.Short + "_" + role
	}
	return t.Short + role
}

// ElementOf returns the type of an array's items, and reports whether oid is that of an array.
func ElementOf(oid uint32) (Type, bool) {
	return lists.Find(elements, func(t Type) bool { return t.array == oid })
}

// TypeOf returns the type of a column. One whose values may be of any kind is jsonb, which tells numbers from texts.
func TypeOf(t scalar.Type) Type {
	switch {
	case t.Is(scalar.ArrayForm) && t.Element().Kind != scalar.List:
		return arrayOf(TypeOf(t.Element()))
	case t.Kind == scalar.Int && t.Alias != "":
		return OID
	case t == char:
		return Char
	case t.IsInterval():
		return Interval
	case t.IsJSON() && t.Alias == "":
		return JSON
	case t.Kind == scalar.Time && t.IsDate():
		return Date
	case t.Kind == scalar.Time && t.IsLocal():
		return Timestamp
	}
	return cmp.Or(ofKinds[t.Kind], Text)
}

var ofKinds = map[scalar.Kind]Type{
	scalar.Bool: Bool, scalar.Int: Bigint, scalar.Float: Double, scalar.Decimal: Numeric, scalar.Time: Timestamptz, scalar.List: JSONB, scalar.Any: JSONB,
}

// The types of the catalog's columns and functions.
var (
	boolean = scalar.Type{Kind: scalar.Bool}
	integer = scalar.Integer
	text    = scalar.Type{Kind: scalar.Text}
	char    = scalar.Type{Kind: scalar.Text, Alias: "char"}
	oid     = scalar.Type{Kind: scalar.Int, Alias: "oid"}

	regclass     = scalar.Type{Kind: scalar.Int, Alias: "regclass"}
	regtype      = scalar.Type{Kind: scalar.Int, Alias: "regtype"}
	regnamespace = scalar.Type{Kind: scalar.Int, Alias: "regnamespace"}
	regrole      = scalar.Type{Kind: scalar.Int, Alias: "regrole"}
	regproc      = scalar.Type{Kind: scalar.Int, Alias: "regproc"}
)

// CastTarget returns the type of the catalog that a cast names, and reports whether it names one.
func CastTarget(name string) (scalar.Type, bool) {
	return lists.Find([]scalar.Type{oid, regclass, regtype, regnamespace, regrole, regproc}, func(t scalar.Type) bool { return t.Alias == name })
}

// IsReference reports whether a type's values are numbers that are read and shown as names, as those of regclass are.
func IsReference(t scalar.Type) bool {
	return t.Kind == scalar.Int && strings.HasPrefix(t.Alias, "reg")
}
