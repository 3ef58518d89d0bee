package job

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
)

// expression compiles the text of a scalar; its values must be of a type in want (or null). It returns nil when it has
// reported an error.
func (p *parser) expression(n *yaml.Node, what string, s *scope, want expr.Type) *expr.Program {
	if parsed, ok := p.syntax(n, what); ok {
		return p.check(n, parsed, s, expr.Use{Where: what, Want: want})
	}
	return nil
}

// decision compiles a where or a key as expression does, but null does not propagate: the record is invalid.
func (p *parser) decision(n *yaml.Node, what string, s *scope, want expr.Type) *expr.Program {
	if parsed, ok := p.syntax(n, what); ok {
		return p.check(n, parsed, s, expr.Use{Where: what, Want: want, NullFails: true})
	}
	return nil
}

// syntax parses the text of a scalar.
func (p *parser) syntax(n *yaml.Node, what string) (expr.Parsed, bool) {
	if n.Kind != yaml.ScalarNode || n.ShortTag() == "!!null" || strings.TrimSpace(n.Value) == "" {
		p.Fail(n, expr.Expected, "%s is %s", what, strict.KindOf(n))
		return expr.Parsed{}, false
	}
	parsed, problem := p.expressions.Parse(n.Value, what)
	if problem != nil && (!problem.Syntax || !p.cutAtComma(n, what)) {
		p.report(n, *problem)
	}
	return parsed, problem == nil
}

// check compiles an expression in the text of n over a scope, and notes the fields that it computes with.
func (p *parser) check(n *yaml.Node, parsed expr.Parsed, s *scope, use expr.Use) *expr.Program {
	use.Scope = p.scopeAt(n, s)
	prog, problems := p.expressions.Check(parsed, use)
	if problems != nil {
		p.report(n, problems...)
		return nil
	}
	if _, bare := prog.Bare(); s.record && (!bare || use.Want == expr.Number) {
		s.computeWith(prog)
	}
	p.noteAlternatives(prog)
	return prog
}

// scopeAt returns a scope for the expression in n.
func (p *parser) scopeAt(n *yaml.Node, s *scope) expr.Scope {
	out := s.forExpressions()
	out.Locate = p.sourceMap.Locator(n.Line, n.Column)
	return out
}

// report gives the problems of the expression in n their places in the file.
func (p *parser) report(n *yaml.Node, problems ...expr.Problem) {
	for _, x := range problems {
		e := p.Mistake(n, x.Expected, "%s", x.What)
		if x.At != expr.Whole {
			e.Line, e.Column = p.Place(n, x.At)
			e.Character = x.At + 1
		}
		p.Errs = append(p.Errs, e)
	}
}

// field compiles a field that is named plainly: in key lists and in time.
func (p *parser) field(n *yaml.Node, name string, s *scope) *expr.Program {
	path := []string{name}
	if s.nested {
		path = strings.Split(name, ".")
	}
	if slices.Contains(path, "") || len(name) > expr.MaxFieldName {
		p.Fail(n, "the name of a field", "%q is not a field name", strict.Shorten(name))
		return nil
	}
	prog, problem := expr.Named(path, p.scopeAt(n, s))
	if problem != "" {
		p.Fail(n, "a field of "+s.what, "%s", problem)
	}
	return prog
}

// cutAtComma reports a call without quotes in a flow mapping, whose value YAML ends at the first comma, and keeps what follows in the
// row from being reported too.
func (p *parser) cutAtComma(n *yaml.Node, what string) bool {
	if n.Style != 0 || strings.Count(n.Value, "(") <= strings.Count(n.Value, ")") || n.Line > len(p.Lines) {
		return false
	}
	row := p.Lines[n.Line-1]
	depth := 0
	for i := n.Column - 1; i < len(row); i++ {
		switch row[i] {
		case '(':
			depth++
		case ')':
			if depth--; depth == 0 {
				call := string(row[n.Column-1 : i+1])
				if !strings.HasPrefix(call, n.Value+",") {
					return false
				}
				p.Fail(n, fmt.Sprintf("quotes around it: %q", call), "%s: YAML ends the value at the comma", what)
				p.cut = append(p.cut, span{n.Line, n.Column, i + 1})
				return true
			}
		}
	}
	return false
}

// span is a piece of a line, columns from first to last.
type span struct{ line, first, last int }

// withoutCuts drops the errors reported for the remainder of values that YAML has cut short.
func (p *parser) withoutCuts() {
	p.Errs = slices.DeleteFunc(p.Errs, func(e strict.Error) bool {
		return slices.ContainsFunc(p.cut, func(c span) bool { return e.Line == c.line && e.Column > c.first && e.Column <= c.last+1 })
	})
}
