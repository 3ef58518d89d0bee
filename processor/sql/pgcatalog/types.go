package pgcatalog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Type is a type of PostgreSQL.
type Type struct {
	OID         uint32
	Name, Short string // as SQL writes it, and as pg_type has it
	Size        int16  // -1 if it varies
	category    string
	array       uint32 // the OID of its arrays
	// Documents says that the texts of a jsonb, or of an array of them, are JSON. Otherwise they are its strings.
	Documents bool
}

// The types that columns have, beside arrays of them.
var (
	Bool        = Type{16, "boolean", "bool", 1, "B", 1000, false}
	Char        = Type{18, `"char"`, "char", 1, "Z", 1002, false}
	Bigint      = Type{20, "bigint", "int8", 8, "N", 1016, false}
	Text        = Type{25, "text", "text", -1, "S", 1009, false}
	OID         = Type{26, "oid", "oid", 4, "N", 1028, false}
	JSON        = Type{114, "json", "json", -1, "U", 199, false}
	Double      = Type{701, "double precision", "float8", 8, "N", 1022, false}
	Date        = Type{1082, "date", "date", 4, "D", 1182, false}
	Timestamp   = Type{1114, "timestamp without time zone", "timestamp", 8, "D", 1115, false}
	Timestamptz = Type{1184, "timestamp with time zone", "timestamptz", 8, "D", 1185, false}
	Interval    = Type{1186, "interval", "interval", 16, "T", 1187, false}
	Numeric     = Type{1700, "numeric", "numeric", -1, "N", 1231, false}
	JSONB       = Type{3802, "jsonb", "jsonb", -1, "U", 3807, false}
	Document    = Type{3802, "jsonb", "jsonb", -1, "U", 3807, true}
)

// elements has those types, and the others that parameters may have.
var elements = []Type{
	Bool, Char, Bigint, Text, OID, JSON, Double, Date, Timestamp, Timestamptz, Interval, Numeric, JSONB,
	{19, "name", "name", 64, "S", 1003, false},
	{21, "smallint", "int2", 2, "N", 1005, false},
	{23, "integer", "int4", 4, "N", 1007, false},
	{700, "real", "float4", 4, "N", 1021, false},
	{1042, "character", "bpchar", -1, "S", 1014, false},
	{1043, "character varying", "varchar", -1, "S", 1015, false},
	{2950, "uuid", "uuid", 16, "U", 2951, false},
}

var types = slices.Concat(elements, lists.Map(elements, arrayOf))

func arrayOf(t Type) Type {
	return Type{OID: t.array, Name: t.Name + "[]", Short: "_" + t.Short, Size: -1, category: "A", Documents: t.Documents}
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
func TypeOf(t sqltype.Type) Type {
	switch {
	case t.Is(sqltype.ArrayForm) && t.Element().Kind != sqltype.List:
		return arrayOf(TypeOf(t.Element()))
	case t.Kind == sqltype.Int && t.Alias != "":
		return OID
	case t == char:
		return Char
	case t.IsInterval():
		return Interval
	case t.IsJSON() && t.Verbatim:
		return JSON
	case t.IsJSON():
		return Document
	case t.IsTime() && t.IsDate():
		return Date
	case t.IsTime() && t.IsLocal():
		return Timestamp
	}
	return cmp.Or(ofKinds[t.Base()], Text)
}

var ofKinds = map[sqltype.Kind]Type{
	sqltype.Bool: Bool, sqltype.Int: Bigint, sqltype.Float: Double, sqltype.Decimal: Numeric, sqltype.Timestamptz: Timestamptz, sqltype.List: JSONB, sqltype.Any: JSONB,
}

// The types of the catalog's columns and functions.
var (
	boolean = sqltype.Type{Kind: sqltype.Bool}
	integer = scalar.Integer
	text    = sqltype.Type{Kind: sqltype.Text}
	char    = sqltype.Type{Kind: sqltype.Text, Alias: "char"}
	oid     = sqltype.Type{Kind: sqltype.Int, Alias: "oid"}

	regclass     = sqltype.Type{Kind: sqltype.Int, Alias: "regclass"}
	regtype      = sqltype.Type{Kind: sqltype.Int, Alias: "regtype"}
	regnamespace = sqltype.Type{Kind: sqltype.Int, Alias: "regnamespace"}
	regrole      = sqltype.Type{Kind: sqltype.Int, Alias: "regrole"}
	regproc      = sqltype.Type{Kind: sqltype.Int, Alias: "regproc"}
)

// CastTarget returns the type of the catalog that a cast names, and reports whether it names one.
func CastTarget(name string) (sqltype.Type, bool) {
	return lists.Find([]sqltype.Type{oid, regclass, regtype, regnamespace, regrole, regproc}, func(t sqltype.Type) bool { return t.Alias == name })
}

// IsReference reports whether a type's values are numbers that are read and shown as names, as those of regclass are.
func IsReference(t sqltype.Type) bool {
	return t.Kind == sqltype.Int && strings.HasPrefix(t.Alias, "reg")
}
