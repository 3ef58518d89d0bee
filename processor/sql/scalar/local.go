package scalar

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has what tells TIMESTAMP from TIMESTAMPTZ. A local time is held as the instant at which the clocks of UTC show it.

// namesLocalTime reports whether a type is TIMESTAMP.
func namesLocalTime(t sql.Type) bool {
	return t.Name == "timestamp" || t.Name == "timestamp without time zone"
}

// AsDeclared returns the type with those of its times local that a declaration has as TIMESTAMP.
func AsDeclared(t Type, written sql.Type) Type {
	switch {
	case t.IsTime() && !t.IsDate() && namesLocalTime(written):
		t.Kind, t.OfColumn = sqltype.Timestamp, true
	case t.Nested != nil && len(t.Nested.Parts) == len(written.Parts):
		n := *t.Nested
		n.Parts = slices.Clone(n.Parts)
		for i, part := range written.Parts {
			n.Parts[i] = AsDeclared(n.Parts[i], part.Type)
		}
		t.Nested = &n
	}
	return t
}

// ZonedAs returns a type of times that is local exactly if a declared column of another type is.
func ZonedAs(t, other Type) Type {
	if t.IsTime() && !t.IsDate() {
		t.Kind, t.OfColumn = timestampKind(other.IsLocal()), other.OfColumn
	}
	return t
}

// AsRead returns the type that a text is cast to when it is read into a column. Unlike a cast in a query, that applies its offset.
func AsRead(written sql.Type) sql.Type {
	if namesLocalTime(written) {
		written.Name = "timestamptz"
	}
	return written
}

// fromZone returns the instant at which the clocks of a zone show a local time. If they do twice, PostgreSQL takes the second.
func fromZone(x, zone Expr) Expr {
	typ := Type{Kind: Timestamptz, Micros: x.Type.Micros}
	if name, _ := text(zone); name == "UTC" {
		return Call("from_zone", typ, x, zone)
	}
	return Call("from_zone", typ, x, zone, Quoted("later"))
}

// firstFromZone translates from_zone, which takes the first, as Flink does.
func firstFromZone(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("from_zone", Type{Kind: Timestamptz, Micros: args[0].Type.Micros}, args[0], t.anyZone(c.Args[1]))
}

// dateAsInstant gives a date the type that PostgreSQL prefers where a function takes both kinds of times.
func (t *translator) dateAsInstant(x Expr) Expr {
	switch {
	case !x.Type.IsDate():
		return x
	case t.reader == nil:
		return x.As(instants)
	case t.reader.Midnights:
		return x
	}
	return t.reader.meet(x, instants)
}

// localText returns what is read of a text as a time of a type. A local time ignores an offset.
func (t *translator) localText(x Expr, to Type) Expr {
	if !to.IsLocal() || x.Type.Base() != Text {
		return x
	}
	return Call("without_offset", x.Type, x)
}

// localLiteral translates a time in quotes that has an offset, and reports whether it is one that a local time ignores.
func (t *translator) localLiteral(e *sql.Literal, want Type) (Expr, bool) {
	local := expr.WithoutOffset(e.Text)
	if !want.IsLocal() || local == e.Text {
		return Null, false
	}
	x, ok := t.read(local, Timestamptz)
	if zoned, _ := t.read(e.Text, Timestamptz); want.OfColumn && !zoned.Equal(x) {
		x = x.noted("this offset by none, as PostgreSQL does beside a TIMESTAMP. " + declareInstants)
	}
	return x, ok
}

const declareInstants = "If the column holds instants, declare it TIMESTAMPTZ"

// notedAsLocal warns that a column is read as the local time of a zone, which its author may have meant the other way round.
func notedAsLocal(x, column, zone Expr) Expr {
	name, _ := text(zone)
	if !column.Type.OfColumn || name == "UTC" {
		return x
	}
	return x.noted(fmt.Sprintf("this TIMESTAMP by the instant at which clocks in %s show it, as PostgreSQL does. %s; otherwise cast it to timestamp",
		cmp.Or(name, "the zone"), declareInstants))
}

// noted returns a call with a warning.
func (x Expr) noted(note string) Expr {
	x.root = new(*x.root)
	x.root.note = note
	return x
}

// Notes yields the warnings about the expression's parts, each with its place. A text says what is replaced, and by what.
func (x Expr) Notes(yield func(sql.Pos, string) bool) { x.root.notes(yield) }

func (p *part) notes(yield func(sql.Pos, string) bool) bool {
	if p.note != "" && !yield(p.at, p.note) {
		return false
	}
	return !slices.ContainsFunc(p.args, func(arg *part) bool { return !arg.notes(yield) })
}
