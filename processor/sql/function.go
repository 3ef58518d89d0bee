package sql

import (
	"regexp"
	"strconv"
)

// CreateFunction declares a user's function: one that a processor serves, or an expression over its parameters.
type CreateFunction struct {
	Pos
	Name    Name
	Takes   []ColumnDef
	Returns Type        // its Name is "" if there is a Table
	Table   []ColumnDef // of RETURNS TABLE
	Call    *Literal    // AS 'processor.function'; nil with a Body
	Body    Expr        // of RETURN
	Options []Option
}

// createFunction reads what follows a function's name.
func (p *parser) createFunction(f *CreateFunction) *CreateFunction {
	typed := func() ColumnDef { return ColumnDef{Name: p.label("a name and its type"), Type: p.typeName()} }
	if !p.sees("(") {
		p.unexpected("its parameters and result: (lat DOUBLE, lon DOUBLE) RETURNS TEXT AS 'processor.function'")
	}
	for i, def := range enclosed(p, p.functionParameter) {
		if def.Name.Text == "" {
			def.Name = NameAt(def.Type, "$"+strconv.Itoa(i+1))
		}
		f.Takes = append(f.Takes, def)
	}
	p.expect("returns")
	if p.take("table") {
		f.Table = enclosed(p, typed)
	} else {
		f.Returns = p.typeName()
	}
	strict := p.functionTraits()
	switch {
	case f.Table == nil && p.take("return"):
		f.Body = p.expr()
	case !p.take("as") || p.next().kind != text:
		p.unexpected("AS 'processor.function', or RETURN and an expression")
	case f.Table == nil && beginsAsQuery.MatchString(p.next().text):
		f.Body = p.quotedBody(p.advance())
		strict = p.functionTraits() || strict
	default:
		f.Call = p.constant()
		f.Options = p.options()
		if strict {
			refuse(f.Name, "STRICT for a processor's function", "a test for null in its code")
		}
		return f
	}
	f.Body = f.withNames(strict)
	return f
}

// functionParameter reads a type, with or without a name before it.
func (p *parser) functionParameter() (def ColumnDef) {
	next := p.peek(1)
	isType := next.kind == symbol || p.sees("double", "precision") || p.sees("character", "varying") || next.is("with") || next.is("without")
	if !isType {
		def.Name = p.label("a name and its type")
	}
	def.Type = p.typeName()
	return def
}

// functionTraits reads what PostgreSQL lets a function say of itself, and reports whether a null argument makes its result null.
func (p *parser) functionTraits() (strict bool) {
	for {
		switch {
		case p.take("strict"), p.take("returns", "null", "on", "null", "input"):
			strict = true
		case p.take("language"):
			if language := p.advance(); language.text != "sql" {
				refuse(language, "the language "+language.String(), "LANGUAGE SQL; or a processor's function, AS 'processor.function'")
			}
		case p.take("immutable"), p.take("stable"), p.take("volatile"), p.take("called", "on", "null", "input"):
		case p.take("parallel", "safe"), p.take("parallel", "restricted"), p.take("parallel", "unsafe"):
		default:
			return strict
		}
	}
}

var beginsAsQuery = regexp.MustCompile(`(?i)^\s*select[\s(]`)

// quotedBody reads the expression in a text such as $$ SELECT a + 1 $$. All its parts have the place of that text.
func (p *parser) quotedBody(body token) Expr {
	e, err := catch(func() Expr {
		inner := parserAt(body, body.text)
		inner.functions, inner.operators, inner.repeated = p.declaredFunctions(), p.operators, p.read()
		inner.expect("select")
		e := inner.item().Expr
		if inner.take(";"); inner.next().kind != end {
			inner.unexpected("SELECT and one expression, without FROM")
		}
		p.operators, p.repeated = inner.operators, inner.read()-p.at
		return e
	})
	if wrong, ok := err.(*Error); ok {
		wrong.Pos = body.Pos
		panic(wrong)
	}
	return e
}

// withNames returns the function's body with the names of its parameters in place of $1, $2 and so on.
func (f *CreateFunction) withNames(strict bool) Expr {
	named := func(at Node, i int) Expr {
		name := f.Takes[i].Name
		name.Pos = at.Place()
		return &Column{name.Pos, []Name{name}}
	}
	body := Rewrite(f.Body, func(e Expr) Expr {
		if param, ok := e.(*Param); ok && param.Number <= len(f.Takes) {
			return named(e, param.Number-1)
		}
		return nil
	})
	if !strict {
		return body
	}
	guarded := &Case{Pos: body.Place(), Else: body}
	for i := range f.Takes {
		guarded.When = append(guarded.When, &Unary{guarded.Pos, "IS NULL", named(body, i)})
		guarded.Then = append(guarded.Then, &Literal{Pos: guarded.Pos})
	}
	return guarded
}

// declares reports whether the text creates a function, wherever that statement stands.
func (p *parser) declares(name string) bool { return p.declaredFunctions()[name] }

func (p *parser) declaredFunctions() map[string]bool {
	if p.functions == nil {
		p.functions = map[string]bool{}
		for i, t := range p.tokens {
			if t.is("function") {
				after := parser{tokens: p.tokens, at: i + 1}
				after.take("if", "not", "exists")
				after.skipPublic()
				p.functions[after.next().text] = true
			}
		}
	}
	return p.functions
}
