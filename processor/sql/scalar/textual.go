package scalar

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// textualKinds has the kinds whose values are texts in a canonical form, by their names.
var textualKinds = map[string]Kind{"uuid": sqltype.UUID, "time": sqltype.TimeOfDay, "inet": sqltype.Inet, "bytea": sqltype.Bytes}

var textuals = map[Kind]struct {
	function, example string // the function gives the canonical form in a job file
	canonical         func(string) (string, bool)
}{
	sqltype.UUID:      {"to_uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", expr.CanonicalUUID},
	sqltype.TimeOfDay: {"time_of_day", "09:30:00", expr.CanonicalTimeOfDay},
	sqltype.Inet:      {"to_inet", "192.168.0.0/16", expr.CanonicalInet},
	sqltype.Bytes:     {"to_bytes", `\x01ff`, expr.CanonicalBytes},
}

// refuseBytes fails where bytes would be taken for the text that spells them.
func (t *translator) refuseBytes(at sql.Node, x Expr, what string) {
	if x.Type.Kind == sqltype.Bytes {
		t.fail(at, sql.WrongType, "convert_from(b, 'UTF8') or encode(b, 'hex')", "%s must be text, not bytea", what)
	}
}

// ColumnType is TypeOf with UUID, TIME, INET and BYTEA.
func ColumnType(t sql.Type) (Type, error) {
	if kind, ok := textualKinds[t.Name]; ok {
		return Type{Kind: kind}, nil
	}
	if t.Parts != nil {
		return nestedType(t, ColumnType)
	}
	return TypeOf(t)
}

// sameTextual reports whether two types are the same one of UUID, TIME, INET and BYTEA, or both none of them.
func sameTextual(a, b Type) bool { return a.Kind == b.Kind || (!a.IsTextual() && !b.IsTextual()) }

// keepsTextuals reports whether another type, which t holds, has a UUID, a TIME or a BYTEA wherever t does.
func keepsTextuals(t, other Type) bool {
	if t.Nested == nil || other.Nested == nil {
		return !t.IsTextual() || t.Kind == other.Kind
	}
	return slices.EqualFunc(t.Nested.Parts, other.Nested.Parts, keepsTextuals)
}

// Canonical reads x as a UUID or a TIME. unit is that of a time which is a number, or "".
func Canonical(x Expr, to Type, unit string) Expr {
	if unit == "" {
		return Call(textuals[to.Kind].function, to, x)
	}
	return Call(textuals[to.Kind].function, to, x, Quoted(unit))
}

func (t *translator) textualLiteral(e *sql.Literal, want Type) Expr {
	form := textuals[want.Kind]
	text, ok := form.canonical(e.Text)
	if !ok {
		return t.fail(e, sql.WrongValue, "a value such as '"+form.example+"'", "'%s' is no %s", strict.Shorten(e.Text), want)
	}
	return Quoted(text).As(want)
}

func (t *translator) castTextual(e *sql.Cast, to Type) Expr {
	if to.Kind == sqltype.TimeOfDay && len(e.To.Args) > 0 && e.To.Args[0] < 6 {
		return t.fail(e.To, sql.Unsupported, "date_trunc('second', t)::time, or the type without a precision", "a cast to a time of less than six places is not supported")
	}
	x := t.expr(e.X, to)
	switch from := x.Type; {
	case x.Equal(Null), from.Kind == to.Kind:
		return x.As(to)
	case from.IsTime() && to.Kind == sqltype.TimeOfDay:
		return Call("format_time", to, t.reader.meet(x, localType), Quoted(expr.TimeOfDayLayout))
	case from.Kind == Any, from.Kind == Unknown, from.Base() == Text && !from.IsTextual():
		return Canonical(x, to, "")
	}
	return t.fail(e, sql.WrongType, "a text", "cannot cast type %s to %s", x.Type, to)
}

// meetTextual keeps a UUID or a TIME from being compared with a text, which may spell the same value in another way. A parameter or a
// field without a type is converted. A query may compare them, since it gets such columns of jobs as texts.
func (t *translator) meetTextual(list []sql.Expr, operands []Expr, what string) {
	typed, ok := lists.Find(operands, func(x Expr) bool { return x.Type.IsTextual() })
	for i := 0; ok && i < len(operands); i++ {
		switch x := operands[i]; {
		case x.Type.Kind == typed.Type.Kind, x.Equal(Null):
		case typed.Type.Kind != sqltype.Bytes && (isUntyped(list[i]) || x.Type.Kind == Any || x.Type.Kind == Unknown):
			operands[i] = Canonical(x, typed.Type, "")
		case t.reader == nil:
			t.err = cmp.Or(t.err, mismatch(list[i], what, typed.Type, x.Type, false))
		}
	}
}

// sinceMidnight returns a TIME as an interval.
func (t *translator) sinceMidnight(at sql.Node, x Expr) Expr {
	const micros = "((left($1, 2)::int * 3600 + substr($1, 4, 2)::int * 60 + substr($1, 7)::decimal(8,6)) * 1000000)::bigint"
	return intervalOf(t.formula(at, micros, x.As(Type{Kind: Text})))
}
