package sql

import "strings"

// Copy is COPY ... TO STDOUT. A relation's name stands as the query of its columns.
type Copy struct {
	Pos
	Select    *Select
	Subscribe *Subscribe // in place of Select
	Options   []CopyOption
}

// CopyOption is an option as the list in parentheses writes it. Those of PostgreSQL's older syntax are translated.
type CopyOption struct {
	Name
	Value   *Literal // nil without one
	Columns []Name   // in place of a value
	All     bool     // the value is *
}

func (p *parser) copy() *Copy {
	c := &Copy{Pos: p.advance().Pos}
	switch {
	case p.sees("(", "subscribe"):
		p.advance()
		c.Subscribe = p.subscribe()
		p.expect(")")
	case p.sees("("):
		c.Select = p.subquery()
	default:
		if p.sees("binary") && p.peek(1).isName() && !p.peek(1).is("to") {
			c.Options = append(c.Options, p.olderCopyOption())
		}
		c.Select = p.copiedRelation()
	}
	if p.sees("from") {
		fail(p.next(), ReadOnly, "`watershed table` to write to a table, or `watershed produce` to a topic", "COPY FROM is not supported: SQL only reads")
	}
	p.expect("to")
	if p.next().kind == text || p.sees("program") {
		refuse(p.next(), "COPY to a file or a program", `TO STDOUT; psql's \copy writes that to a file of the client`)
	}
	p.expect("stdout")
	if p.take("using"); p.sees("delimiters") {
		c.Options = append(c.Options, p.olderCopyOption())
	}
	if p.take("with"); p.sees("(") {
		c.Options = append(c.Options, enclosed(p, p.copyOption)...)
		return c
	}
	for p.next().kind != end && !p.sees(";") {
		c.Options = append(c.Options, p.olderCopyOption())
	}
	return c
}

// copiedRelation reads a relation's name, and the columns after it.
func (p *parser) copiedRelation() *Select {
	s := &Select{Pos: p.next().Pos, From: new(From)}
	p.relation(s.From)
	if !p.sees("(") {
		s.Items = []Item{{Expr: &Star{Pos: s.Pos}}}
		return s
	}
	s.Items = enclosed(p, func() Item {
		name := p.columnName()
		return Item{Expr: &Column{Pos: name.Pos, Path: []Name{name}}}
	})
	return s
}

func (p *parser) columnName() Name { return p.label("the name of a column") }

func (p *parser) copyOption() CopyOption {
	o := CopyOption{Name: p.label("an option such as FORMAT")}
	switch t := p.next(); {
	case p.seesAny(",", ")"):
	case p.take("*"):
		o.All = true
	case p.sees("("):
		o.Columns = enclosed(p, p.columnName)
	case t.kind == word:
		o.Value = &Literal{t.Pos, String, p.advance().text}
	default:
		o.Value = p.constant()
	}
	return o
}

// olderCopyOption reads an option that stands without parentheses, as in CSV HEADER NULL AS 'x'.
func (p *parser) olderCopyOption() CopyOption {
	t := p.next()
	o := CopyOption{Name: Name{Pos: t.Pos, Text: t.text}}
	switch {
	case p.take("binary"), p.take("csv"):
		o.Text = "format"
		o.Value = &Literal{t.Pos, String, t.text}
	case p.take("header"):
	case p.take("force", "quote"):
		o.Text = "force_quote"
		o.All = p.take("*")
		if !o.All {
			o.Columns = list(p, p.columnName)
		}
	case p.seesAny("delimiter", "delimiters", "null", "quote", "escape", "encoding"):
		o.Text = strings.TrimSuffix(p.advance().text, "s")
		if p.take("as"); p.next().kind != text {
			p.unexpected("a text in quotes")
		}
		o.Value = p.constant()
	default:
		p.unexpected("options such as (FORMAT csv, HEADER)")
	}
	return o
}
