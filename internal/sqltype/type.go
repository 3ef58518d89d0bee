// Package sqltype has the type of a column or an expression in SQL. The binder, job files, sinks and the SQL port all use it.
// The package is pure.
package sqltype

// Kind is a type without its parameters.
type Kind uint8

// The kinds.
const (
	Unknown Kind = iota // an untyped literal, NULL or parameter
	Bool
	Int // of 64 bits, unless it is Narrow
	Float
	Decimal
	Text
	Timestamptz
	List // an array, a map or a row
	Any  // a column whose values may be of any kind

	// The values of these kinds are held as texts.
	JSON // compared as PostgreSQL's jsonb
	UUID
	TimeOfDay
	Inet
	Bytes    // as PostgreSQL prints them: \x01ff
	Interval // its values sort only when they are packed

	// The values of these kinds are held as the instants at which the clocks of UTC show them.
	Date
	Timestamp
)

// Base returns the kind in which values are held: Text for JSON, Timestamptz for Date, and so on. It is one of Unknown to Any.
func (k Kind) Base() Kind {
	switch k {
	case JSON, UUID, TimeOfDay, Inet, Bytes, Interval:
		return Text
	case Date, Timestamp:
		return Timestamptz
	}
	return k
}

// IsNumber reports whether the kind is Int, Float or Decimal.
func (k Kind) IsNumber() bool { return k == Int || k == Float || k == Decimal }

var kindNames = [...]string{
	Unknown: "unknown", Bool: "boolean", Int: "bigint", Float: "double precision", Decimal: "numeric", Text: "text", Timestamptz: "timestamp",
	List: "a list", Any: "of any type", JSON: "json", UUID: "uuid", TimeOfDay: "time", Inet: "inet", Bytes: "bytea", Interval: "interval",
	Date: "date", Timestamp: "timestamp",
}

// String returns the kind's name in messages.
func (k Kind) String() string { return kindNames[k] }

// Type is the type of a column or an expression. Compare types by their Kind and Scale.
type Type struct {
	Kind   Kind
	Scale  int  // of a Decimal; -1 if it is not known
	Micros bool // a Timestamp or a Timestamptz that may have microseconds
	Narrow bool // an Int of at most 32 bits to PostgreSQL, whose sum is a bigint
	// Verbatim says that JSON is json to PostgreSQL, and not jsonb: its text is as it was written.
	Verbatim bool
	// Nested is what a List holds, or nil if that is not known.
	Nested *Nested
	Alias  string // only in reads: a type of PostgreSQL's catalog with values of this Kind, such as oid

	// The other fields say how an expression's values came about, so that the next operation computes as PostgreSQL's does.
	// Declared omits them.

	OfColumn bool // a Timestamp that is a column, or one of its values
	Fraction bool // an Int that is no integer to PostgreSQL, as what extract gives: / keeps the fraction
	Exact    bool // a Float that is a numeric to PostgreSQL, as an average of integers is: its halves round away from zero
	Total    bool // an Int that is a numeric to PostgreSQL, as a sum of bigints is: it may pass 64 bits, and / keeps the fraction
	Unscaled bool // a Decimal that is computed from a total, so a job file may not know its scale
	Tally    bool // an Int that is a count, or a sum of narrow ones: a float holds it
	Wide     bool // a Float that is a decimal where a float would lose units, as an average of bigints is
	Items    Kind // the base kind in a List that an aggregate has collected
	// Inner is what a List without Nested holds. It tells where that has JSON or local times, and what an aggregate's array can be cast to.
	Inner *Nested
}

// Of returns the type of a kind that has room for all its values.
func Of(k Kind) Type { return Type{Kind: k}.Widened() }

// Base returns the kind in which the type's values are held.
func (t Type) Base() Kind { return t.Kind.Base() }

// String returns the type's name in messages.
func (t Type) String() string { return t.Kind.String() }

// IsTime reports whether the type is a date, or a timestamp with or without a zone.
func (t Type) IsTime() bool { return t.Base() == Timestamptz }

// IsDate reports whether the type is DATE.
func (t Type) IsDate() bool { return t.Kind == Date }

// IsLocal reports whether the type is a date, or a timestamp without a zone.
func (t Type) IsLocal() bool { return t.Kind == Date || t.Kind == Timestamp }

// IsInterval reports whether the type is INTERVAL.
func (t Type) IsInterval() bool { return t.Kind == Interval }

// IsJSON reports whether the type is JSON.
func (t Type) IsJSON() bool { return t.Kind == JSON }

// IsTextual reports whether the type is UUID, TIME, INET or BYTEA. Their values are texts in a canonical form, so they compare and
// group as any text does.
func (t Type) IsTextual() bool {
	return t.Kind == UUID || t.Kind == TimeOfDay || t.Kind == Inet || t.Kind == Bytes
}

// Declared returns the type as a client knows it, without what only says how its values came about.
func (t Type) Declared() Type {
	switch {
	case t.Is(ArrayForm):
		return ArrayOf(t.Element().Declared().Widened())
	case t.IsTextual():
		return Type{Kind: Text}
	}
	return Type{Kind: t.Kind, Scale: t.Scale, Verbatim: t.Verbatim, Nested: t.Nested, Alias: t.Alias}
}

// Widened returns the type with room for any places.
func (t Type) Widened() Type {
	t.Micros = t.Kind == Timestamp || t.Kind == Timestamptz
	if t.Kind == Decimal {
		t.Scale = -1
	}
	return t
}
