package sql

import (
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// This file reads rows, arrays and maps: their types, their values, and the relations that are made of them.

// typeName reads a type.
func (p *parser) typeName() Type {
	var t Type
	if p.seesAny("row", "struct", "array", "map") {
		p.nested(func() Expr {
			t = p.nestedType()
			return nil
		})
	} else {
		t = p.scalarType()
	}
	for p.sees("[", "]") || p.sees("array") {
		if p.operator().is("[") {
			p.expect("]")
		}
		t = Type{Pos: t.Pos, Name: "array", Parts: []ColumnDef{{Type: t}}}
	}
	return t
}

// nestedType reads ROW<a INT>, ARRAY<INT> or MAP<TEXT, INT>. Parentheses do as well as angles.
func (p *parser) nestedType() Type {
	name := p.advance()
	t := Type{Pos: name.Pos, Name: strings.Replace(name.text, "struct", "row", 1)}
	closing := ")"
	if !p.take("(") {
		p.expect("<")
		closing = ">"
	}
	t.Parts = list(p, func() (part ColumnDef) {
		if t.Name == "row" {
			part.Name = p.label("the name of a member")
		}
		part.Type = p.typeName()
		part.NotNull = !p.take("null") && p.take("not", "null")
		if p.next().kind == text { // a comment on the member
			p.advance()
		}
		return part
	})
	p.expect(closing)
	if (t.Name == "array" && len(t.Parts) != 1) || (t.Name == "map" && len(t.Parts) != 2) {
		fail(t, Syntax, "ARRAY<INT> or MAP<TEXT, INT>", "%s of %d types", strings.ToUpper(t.Name), len(t.Parts))
	}
	return t
}

// String returns the type as SQL writes it.
func (t Type) String() string {
	name := strings.ToUpper(t.Name)
	if t.Args != nil {
		args := "(" + strings.Join(lists.Map(t.Args, strconv.Itoa), ",") + ")"
		if base, zone, ok := strings.Cut(name, " WITH "); ok {
			return base + args + " WITH " + zone
		}
		return name + args
	}
	if t.Parts == nil {
		return name
	}
	parts := lists.Map(t.Parts, func(part ColumnDef) string {
		if t.Name != "row" {
			return part.Type.String()
		}
		return `"` + strings.ReplaceAll(part.Name.Written, `"`, `""`) + `" ` + part.Type.String()
	})
	return name + "<" + strings.Join(parts, ", ") + ">"
}

// collection reads ARRAY[a, b] or MAP[key, value]. With one item, map[1] is an item of a column of that name.
func (p *parser) collection() Expr {
	name := p.label("ARRAY or MAP")
	at := p.operator().Pos
	c := &Call{Pos: name.Pos, Name: name.Text}
	if !p.sees("]") {
		c.Args = list(p, p.expr)
	}
	p.expect("]")
	if c.Name == "map" && len(c.Args) == 1 {
		return &Index{Pos: at, X: &Column{name.Pos, []Name{name}}, At: c.Args[0]}
	}
	return c
}

// MemberOf returns (x).name.
func MemberOf(x Expr, name Name) *Index {
	return &Index{Pos: name.Pos, X: x, At: &Literal{name.Pos, String, name.Written}, Dot: true}
}

// seesLateral reports whether a relation comes next that may name the columns of those before it.
func (p *parser) seesLateral() bool {
	if p.sees("lateral") {
		return p.peek(1).is("(") || (p.peek(1).isName() && p.peek(2).is("("))
	}
	return p.peek(1).is("(") && p.next().kind == word && (p.sees("unnest") || SetFunctionOf(p.next().text).Array != "" || (p.declares(p.next().text) && !windows[p.next().text]))
}

// columnsOf reads the names after a relation's alias, and their types if its function needs them.
func (p *parser) columnsOf(f *From) {
	f.Columns = enclosed(p, func() Name {
		name := p.label("the name of a column")
		if MakesRecords(f.Call) {
			f.Types = append(f.Types, p.typeName())
		}
		return name
	})
}

// lateral reads UNNEST(x), f(x), LATERAL (SELECT ...), or LATERAL TABLE(f(x)).
func (p *parser) lateral(f *From) {
	f.Name.Pos = p.next().Pos
	f.Lateral = true
	p.take("lateral")
	if p.sees("(") {
		f.Query = p.subquery()
		return
	}
	wrapped := p.take("table", "(")
	name := p.name("a function")
	f.Call = &Call{Pos: name.Pos, Name: name.Text, Args: enclosed(p, p.expr), Declared: p.declares(name.Text)}
	if wrapped {
		p.expect(")")
	}
	f.Ordinality = p.take("with", "ordinality")
}
