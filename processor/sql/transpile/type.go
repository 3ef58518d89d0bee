package transpile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// kind is a type without its parameters. It is written as Watershed's SQL names it.
type kind string

const (
	unknown   kind = ""
	null      kind = "null"
	boolean   kind = "boolean"
	integer   kind = "bigint"
	float     kind = "double"
	decimal   kind = "decimal"
	text      kind = "text"
	date      kind = "date"
	timestamp kind = "timestamp"
	instant   kind = "timestamptz"
	interval  kind = "interval"
	jsonb     kind = "jsonb"
	row       kind = "row"
	array     kind = "array"
	mapping   kind = "map"
	opaque    kind = "a time of day or bytes" // a text that is only handed on
)

// Type is the type of an expression in another engine. The zero Type is not known, and what depends on it is refused.
type Type struct {
	kind kind
	// size has the bits of an integer or a float, the digits of a decimal, or the places of a time. A decimal of any digits has 0.
	// A float of 32 bits is held as any float that rounds to it.
	size  int
	scale int
	parts []Type     // the members of a row, the element of an array, or the key and value of a map
	names []sql.Name // of a row's members
	// summed says that an interval may have more than 24 hours beside its days, which Watershed's never has.
	summed  bool
	bytes   bool   // a text stands for its bytes in UTF-8
	base64  bool   // an opaque text stands for bytes
	headers bool   // see AsHeaders
	zeros   Zeros  // of a float
	length  length // of a text
}

// maxDigits bounds a decimal.
const maxDigits = 38

var (
	booleanType = Type{kind: boolean}
	intType     = Type{kind: integer, size: 32}
	bigintType  = Type{kind: integer, size: 64}
	realType    = Type{kind: float, size: 32}
	doubleType  = Type{kind: float, size: 64}
	numericType = Type{kind: decimal}
	textType    = Type{kind: text}
	binaryType  = Type{kind: opaque, base64: true}
	dateType    = Type{kind: date}
	jsonType    = Type{kind: jsonb}
	localType   = Type{kind: timestamp, size: 6}
	instantType = Type{kind: instant, size: 6}
)

var typeNames = map[string]Type{
	"boolean": booleanType, "bool": booleanType,
	"tinyint": {kind: integer, size: 8}, "smallint": {kind: integer, size: 16}, "int2": {kind: integer, size: 16},
	"int": intType, "integer": intType, "int4": intType, "bigint": bigintType, "int8": bigintType,
	"real": realType, "float4": realType, "float": doubleType, "float8": doubleType, "double": doubleType, "double precision": doubleType,
	"decimal": numericType, "dec": numericType, "numeric": numericType,
	"text": textType, "string": textType, "varchar": textType, "character varying": textType, "char": textType, "character": textType,
	"date": dateType, "timestamp": localType, "timestamptz": instantType, "timestamp_ltz": instantType, "timestamp with time zone": instantType,
	"interval": {kind: interval, summed: true}, "json": jsonType, "jsonb": jsonType, "row": {kind: row}, "array": {kind: array}, "map": {kind: mapping},
	"time": {kind: opaque}, "bytes": binaryType, "bytea": binaryType, "binary": binaryType, "varbinary": binaryType,
}

// TypeOf returns the type that a name stands for in the engine.
func (e Engine) TypeOf(written sql.Type) Type {
	t := typeNames[written.Name]
	switch {
	case written.Name == "float" && (e == Flink || (written.Args != nil && written.Args[0] <= 24)):
		t = realType
	case t.kind == decimal && written.Args == nil && e == Flink:
		t.size = 10
	case (t.kind == decimal || t.isTime()) && written.Args != nil:
		t.size = min(written.Args[0], 2*maxDigits) // too many stay too many
		if len(written.Args) > 1 {
			t.scale = min(written.Args[1], t.size)
		}
	}
	switch t.kind {
	case float:
		t.zeros.Written = true
	case text:
		t.length = lengthOf(written)
	}
	for _, part := range written.Parts {
		t.parts = append(t.parts, e.TypeOf(part.Type))
		t.names = append(t.names, part.Name)
	}
	return t
}

// Declare returns the type in Watershed's SQL of a column that the engine declares.
func (e Engine) Declare(written sql.Type) sql.Type {
	switch t := e.TypeOf(written); {
	case t.kind == opaque:
		return sql.Type{Pos: written.Pos, Name: "text"}
	case t.kind == decimal && t.size > 0:
		written.Args = []int{t.size, t.scale}
	case written.Name == "char", written.Name == "character": // Watershed's would drop the spaces at its end
		written.Name = "varchar"
		written.Args = slices.Concat(written.Args, []int{1})[:1]
	}
	written.Parts = slices.Clone(written.Parts)
	for i, part := range written.Parts {
		written.Parts[i].Type = e.Declare(part.Type)
	}
	return written
}

// Fields returns the names of a row's members.
func (t Type) Fields() []sql.Name {
	if t.kind != row {
		return nil
	}
	return t.names
}

// Field returns the type of a row's member.
func (t Type) Field(name sql.Name) (Type, bool) {
	i := slices.IndexFunc(t.Fields(), func(n sql.Name) bool { return n.Written == name.Written })
	if i < 0 {
		i = slices.IndexFunc(t.Fields(), func(n sql.Name) bool { return n.Text == name.Text })
	}
	if i < 0 {
		return Type{}, false
	}
	return t.part(i), true
}

// MayHaveField reports whether the type is not known, or is a row with a member of that name in any letter case.
func (t Type) MayHaveField(name sql.Name) bool {
	return t.kind == unknown || slices.ContainsFunc(t.Fields(), func(n sql.Name) bool { return strings.EqualFold(n.Written, name.Written) })
}

// Element returns the type of an array's items, or of a map's values.
func (t Type) Element() Type {
	if (t.kind != array && t.kind != mapping) || t.parts == nil {
		return Type{}
	}
	return t.part(len(t.parts) - 1)
}

// at returns the type of the member, item or value that an index finds.
func (t Type) at(index sql.Expr) Type {
	if name, ok := written(Typed{Expr: index}); ok && t.kind == row {
		member, _ := t.Field(sql.Name{Text: strings.ToLower(name), Written: name})
		return member
	}
	return t.Element()
}

func arrayOf(element Type) Type { return Type{kind: array, parts: []Type{element}} }

// String names the type.
func (t Type) String() string {
	switch {
	case t.kind == unknown:
		return "a value of unknown type"
	case t.kind == integer:
		return map[int]string{8: "tinyint", 16: "smallint", 32: "int", 64: "bigint"}[t.size]
	case t.isReal():
		return "real"
	case t.kind == decimal && t.size > 0:
		return fmt.Sprintf("decimal(%d, %d)", t.size, t.scale)
	case t.kind == timestamp, t.kind == instant:
		return fmt.Sprintf("%s(%d)", t.kind, t.size)
	}
	return string(t.kind)
}

func (t Type) isTime() bool   { return t.kind == date || t.kind == timestamp || t.kind == instant }
func (t Type) isNested() bool { return t.kind == row || t.kind == array || t.kind == mapping }
func (t Type) isBigint() bool { return t.kind == integer && t.size == 64 }
func (t Type) isReal() bool   { return t.kind == float && t.size == 32 }

// IsTimestamp reports whether the type is a timestamp, with or without a zone.
func (t Type) IsTimestamp() bool { return t.kind == timestamp || t.kind == instant }

// HasOneSpelling reports whether two values are equal exactly if their texts are.
func (t Type) HasOneSpelling() bool {
	return t.kind == text || t.kind == integer || t.kind == boolean || t.isTime()
}

// IsInstant reports whether the type is a timestamp that the session's zone is applied to.
func (t Type) IsInstant() bool { return t.kind == instant }

// IsNumber reports whether the type is one of numbers.
func (t Type) IsNumber() bool { return t.kind == integer || t.kind == float || t.kind == decimal }

// IsInteger reports whether the type is one of whole numbers.
func (t Type) IsInteger() bool { return t.kind == integer }

// IsFloat reports whether the type is one of floats.
func (t Type) IsFloat() bool { return t.kind == float }

// IsDecimal reports whether the type is one of decimals.
func (t Type) IsDecimal() bool { return t.kind == decimal }

// HasPart reports whether a type within this one matches.
func (t Type) HasPart(matches func(Type) bool) bool {
	return slices.ContainsFunc(t.parts, func(part Type) bool { return matches(part) || part.HasPart(matches) })
}

// Size returns the number of types within this one, at any depth.
func (t Type) Size() int {
	size := len(t.parts)
	for _, part := range t.parts {
		size += part.Size()
	}
	return size
}

// Places returns the places that a timestamp has after its seconds.
func (t Type) Places() int { return t.size }

// HasNanos reports whether the type or a part of it is a timestamp of more places than Watershed keeps.
func (t Type) HasNanos() bool {
	return (t.IsTimestamp() && t.size > 6) || slices.ContainsFunc(t.parts, Type.HasNanos)
}

// IsJSON reports whether the type is JSON.
func (t Type) IsJSON() bool { return t.kind == jsonb }

// IsArray reports whether the type is one of arrays.
func (t Type) IsArray() bool { return t.kind == array }

// IsMap reports whether the type is a map.
func (t Type) IsMap() bool { return t.kind == mapping }

// ForSink returns the name of a type that a sink could not tell by its values in Watershed, and "" for others.
func (t Type) ForSink() string {
	switch {
	case t.kind == timestamp, t.kind == date:
		return string(t.kind)
	case t.isReal(), t.kind == integer && t.size < 64:
		return t.String()
	}
	return ""
}

// whole returns the digits that an integer or a decimal has before its point.
func (t Type) whole() int {
	if t.kind == integer {
		return map[int]int{8: 3, 16: 5, 32: 10, 64: 19}[t.size]
	}
	return t.size - t.scale
}

// widening has kinds in the order in which one takes the values of another.
var widening = []kind{unknown, null, integer, decimal, float, date, timestamp, instant}

// Common returns the type that the engine gives to a column with values of two types. It is zero if there is none.
func (e Engine) Common(a, b Type) Type {
	t := e.wider(a, b)
	t.zeros = a.Zeros().With(b.Zeros())
	if a.length != b.length {
		t.length = inferredLength(slices.Max, a, b)
	}
	return t
}

func (e Engine) wider(a, b Type) Type {
	if a.kind != null && (b.kind == null || slices.Index(widening, a.kind) > slices.Index(widening, b.kind)) {
		a, b = b, a
	}
	switch {
	case a.kind == null:
	case a.kind != b.kind && !lists.All([]Type{a, b}, Type.IsNumber) && !lists.All([]Type{a, b}, Type.isTime):
		return Type{}
	case b.kind == decimal && e == RisingWave:
		return numericType
	case b.kind == decimal:
		whole := max(a.whole(), b.whole())
		b.scale = min(max(a.scale, b.scale), max(maxDigits-whole, 0))
		b.size = whole + b.scale
	case b.kind == float && a.kind == decimal && e == Flink:
		return doubleType
	case a.kind == float && e == Flink: // its planner takes both for equally wide
		return a
	case a.kind == b.kind, a.isTime():
		b.size = max(a.size, b.size)
		b.summed = a.summed || b.summed
		b.bytes = a.bytes || b.bytes
	}
	return b
}

// Key returns the type of a map's keys.
func (t Type) Key() Type {
	if t.kind != mapping || t.parts == nil {
		return Type{}
	}
	return t.part(0)
}
