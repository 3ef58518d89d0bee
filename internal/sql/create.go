package sql

import (
	"strconv"
	"strings"
)

const oneView = "one CREATE MATERIALIZED VIEW that reads a source"

func (p *parser) create(at Pos) Statement {
	name := func(what string) Name {
		p.take("if", "not", "exists")
		return p.createdName(what)
	}
	p.take("temporary")
	switch t := p.next(); {
	case p.take("source") || p.take("table"):
		return p.source(&CreateSource{Pos: at, Name: name("the name of the source")})
	case p.take("materialized"):
		p.expect("view")
		v := &CreateView{Pos: at, Name: name("the name of the job"), Options: p.options()}
		p.expect("as")
		if p.sees("with") {
			refuse(p.next(), "WITH before SELECT", "one SELECT with "+oneRelation)
		}
		v.Select = p.query()
		return v
	case p.take("sink"):
		s := &CreateSink{Pos: at}
		if !p.seesAny("from", "as", "with") {
			s.Name = name("the name of the sink")
		}
		if p.seesAny("as", "with") {
			refuse(t, "CREATE SINK without FROM", "CREATE SINK FROM view WITH (...), after CREATE MATERIALIZED VIEW")
		}
		p.expect("from")
		s.From, s.Options = p.createdName("the name of the view"), p.options()
		return s
	case p.sees("view"):
		refuse(t, "a view that is not MATERIALIZED", oneView)
	case p.sees("or", "replace"):
		refuse(t, "OR REPLACE", "CREATE alone: `watershed job apply` changes a job that runs")
	case p.seesAny("function", "index", "schema", "database", "catalog", "role", "user", "type", "stream", "extension"):
		refuse(t, "CREATE "+strings.ToUpper(t.text), "CREATE SOURCE, CREATE MATERIALIZED VIEW or CREATE SINK")
	}
	p.unexpected("SOURCE, MATERIALIZED VIEW or SINK")
	return nil
}

// createdName reads the name of a relation. Those of topics and jobs often have dashes, which SQL reads as minus signs.
func (p *parser) createdName(what string) Name {
	n := p.name(what)
	if p.sees("-") {
		whole := n.Written
		for i := 0; p.peek(i).is("-"); i += 2 {
			whole += "-" + p.peek(i+1).written
		}
		fail(n, Syntax, "quotes around it: "+token{kind: word, written: whole}.String(), "a name with a dash")
	}
	return n
}

func (p *parser) source(s *CreateSource) *CreateSource {
	if p.sees("as") {
		refuse(p.next(), "CREATE TABLE AS", oneView)
	}
	enclosed(p, func() bool {
		p.refuseKey()
		if t := p.next(); !p.take("watermark", "for") {
			s.Columns = append(s.Columns, p.columnDef())
		} else if s.Watermark != nil {
			fail(t, Syntax, "one for a source", "a second WATERMARK")
		} else {
			s.Watermark = &Watermark{Column: p.label("the column of the event time")}
			p.expect("as")
			s.Watermark.As = p.expr()
		}
		return true
	})
	s.Options = p.options()
	return s
}

func (p *parser) refuseKey() {
	if p.sees("primary", "key") {
		refuse(p.next(), "PRIMARY KEY", "a source without one, whose records are events")
	}
}

func (p *parser) columnDef() ColumnDef {
	c := ColumnDef{Name: p.label("the name of a column")}
	if p.take("as") {
		c.As = p.expr()
		return c
	}
	c.Type = p.typeName()
	if !p.take("null") {
		c.NotNull = p.take("not", "null")
	}
	if p.refuseKey(); p.sees("metadata") {
		refuse(p.next(), "METADATA", `a computed column such as written AS "$timestamp"`)
	}
	return c
}

func (p *parser) typeName() Type {
	p.take("pg_catalog", ".")
	n := p.name("a type such as BIGINT, DECIMAL(12,2), TEXT or TIMESTAMP")
	t := Type{Pos: n.Pos, Name: n.Text}
	if t.Name == "row" || t.Name == "array" || t.Name == "map" || t.Name == "struct" {
		refuse(t, "the type "+strings.ToUpper(t.Name), `a column for each nested field, such as "user.id" BIGINT`)
	}
	if t.Name == "double" && p.sees("precision") || t.Name == "character" && p.sees("varying") {
		t.Name += " " + p.advance().text
	}
	if p.sees("(") {
		t.Args = enclosed(p, func() int {
			n, err := strconv.ParseUint(p.next().text, 10, 31)
			if err != nil || p.next().kind != number {
				p.unexpected("a whole number")
			}
			p.advance()
			return int(n)
		})
	}
	switch {
	case p.take("with", "time", "zone") || p.take("with", "local", "time", "zone"):
		t.Name += " with time zone"
	case p.take("without", "time", "zone"):
	case p.sees("[", "]"):
		refuse(t, "a type of arrays", "IN (a, b) to compare with several values")
	}
	return t
}

func (p *parser) options() []Option {
	if !p.take("with") {
		return nil
	}
	return enclosed(p, func() Option {
		o := Option{Pos: p.next().Pos, Path: p.optionPath("an option such as topic = 'orders'")}
		p.expect("=")
		o.Value = p.constant()
		return o
	})
}
