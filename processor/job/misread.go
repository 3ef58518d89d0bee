package job

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// sqlisms lists operators that people bring from other languages, with their equivalents here.
var sqlisms = []struct{ token, what, write string }{
	{`Operator("=")`, "= compares nothing", "=="},
	{`Identifier("AND")`, "AND is written small", "and"},
	{`Identifier("OR")`, "OR is written small", "or"},
	{`Identifier("NOT")`, "NOT is written small", "not"},
	{`Identifier("IN")`, "IN is written small", "in"},
	{`Identifier("IS")`, "IS is not known", "== null or != null"},
	{`Identifier("is")`, "is is not known", "== null or != null"},
	{`Identifier("LIKE")`, "LIKE is not known", "contains, startsWith or endsWith"},
}

// oddName is how an expression names a column of an export.
const oddName = `$["net amount"] for a field whose name has spaces or signs`

// misread explains what is wrong with an invalid expression, if it is a common mistake.
func misread(text string, at int, message string) (what, expected string, ok bool) {
	if strings.Contains(strings.ReplaceAll(text, " ", ""), "(*)") {
		return "(*) is SQL", "count()", true
	}
	if strings.Contains(message, `Operator(">")`) && at > 0 && at <= len([]rune(text)) && []rune(text)[at-1] == '<' {
		return "<> compares nothing", "!=", true
	}
	for _, s := range sqlisms {
		if strings.Contains(message, s.token) {
			return s.what, s.write, true
		}
	}
	if strings.Contains(message, "unexpected token Identifier(") || strings.Contains(message, "unrecognized character") {
		return message, expressionExpected + ", with " + oddName, true
	}
	return "", "", false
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
