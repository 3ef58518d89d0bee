package expr

import (
	"errors"
	"fmt"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Expected is what a message asks for where it knows nothing more exact.
const Expected = "an expression"

// maxNodes bounds what the parser makes of one text.
const maxNodes = 1 << 20

// maxTokens bounds how deep the parser goes. A part of an expression takes at most four, with its parentheses.
const maxTokens = 8000

// Problem is one thing that is wrong with an expression.
type Problem struct {
	At       int // the character, from 0; Whole if none is to blame
	What     string
	Expected string
	Syntax   bool // the parser refuses the text
}

// Whole is the place of a Problem with the expression as a whole.
const Whole = -1

// Parsed is an expression, or an argument in one, whose names and types are not checked yet.
type Parsed struct {
	source string // the whole text
	root   ast.Node
}

// At returns the character where the expression stands in its text, from 0.
func (p Parsed) At() int { return p.root.Location().From }

// Call returns the name and the arguments of what the expression calls. The name is "" if it calls something without a name.
func (p Parsed) Call() (name string, args []Parsed, ok bool) {
	call, ok := p.root.(*ast.CallNode)
	if !ok {
		return "", nil, false
	}
	if id, ok := call.Callee.(*ast.IdentifierNode); ok {
		name = id.Value
	}
	return name, lists.Map(call.Arguments, func(arg ast.Node) Parsed { return Parsed{p.source, arg} }), true
}

// Literal returns the number or text that the expression is, or null if it is anything else.
func (p Parsed) Literal() crdt.Value {
	switch n := p.root.(type) {
	case *ast.IntegerNode:
		return crdt.Int(int64(n.Value))
	case *ast.FloatNode:
		return crdt.Float(n.Value)
	case *ast.StringNode:
		return crdt.Text(n.Value)
	}
	return crdt.Null()
}

// Parse reads the syntax of an expression. where names it in messages.
func (c *Checker) Parse(source, where string) (_ Parsed, problem *Problem) {
	// The text comes from outside, and a panic in the third-party parser must not crash the process.
	defer func() {
		if r := recover(); r != nil {
			problem = &Problem{At: Whole, What: where + " cannot be read", Expected: Expected}
		}
	}()
	if len(source) > MaxBytes {
		length, tokens := sizeWithoutLists(source)
		if length > MaxLongBytes || tokens > maxTokens {
			return Parsed{}, &Problem{At: Whole, What: fmt.Sprintf("%s has %d bytes", where, len(source)),
				Expected: fmt.Sprintf("at most %d bytes and %d tokens outside lists of numbers and texts", MaxLongBytes, maxTokens)}
		}
	}
	tree, err := parser.ParseWithConfig(source, &conf.Config{MaxNodes: maxNodes, Functions: allNames})
	if err == nil {
		return Parsed{source, tree.Node}, nil
	}
	at, ok := errors.AsType[*file.Error](err)
	if !ok {
		return Parsed{}, &Problem{Whole, where + ": " + err.Error(), Expected, true}
	}
	what, expected := explain(source, at.From, at.Message)
	return Parsed{}, &Problem{at.From, where + ": " + what, expected, true}
}

// allNames makes the parser read every call as a plain one, even if it has a built-in of that name.
var allNames = func() conf.FunctionsTable {
	t := make(conf.FunctionsTable)
	for _, f := range builtin.Builtins {
		t[f.Name] = f
	}
	for _, name := range []string{"all", "none", "any", "one", "filter", "map", "count", "sum", "find", "findIndex",
		"findLast", "findLastIndex", "groupBy", "sortBy", "reduce"} {
		t[name] = &builtin.Function{Name: name}
	}
	return t
}()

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

// explain says what is wrong with an invalid expression: a common mistake in plain words, else the parser's message.
func explain(text string, at int, message string) (what, expected string) {
	if strings.Contains(strings.ReplaceAll(text, " ", ""), "(*)") {
		return "(*) is SQL", "count()"
	}
	if strings.Contains(message, `Operator(">")`) && at > 0 && at <= len([]rune(text)) && []rune(text)[at-1] == '<' {
		return "<> compares nothing", "!="
	}
	for _, s := range sqlisms {
		if strings.Contains(message, s.token) {
			return s.what, s.write
		}
	}
	if strings.Contains(message, "unexpected token Identifier(") || strings.Contains(message, "unrecognized character") {
		return message, Expected + ", with " + oddName
	}
	return message, Expected
}

// construct names a part of the expression language that jobs do not support.
func construct(n ast.Node) string {
	switch n.(type) {
	case *ast.ArrayNode:
		return "a list but behind in"
	case *ast.MapNode:
		return "a map"
	case *ast.SliceNode:
		return "a slice"
	case *ast.MemberNode:
		return "an index"
	case *ast.ChainNode:
		return "?. (a member of what is absent is null)"
	case *ast.SequenceNode, *ast.VariableDeclaratorNode:
		return "more than one expression"
	}
	return "this"
}

// pathOf returns the names of a field: a, a.b, $["a b"], $["a b"].c.
func pathOf(n ast.Node) ([]string, bool) {
	switch n := n.(type) {
	case *ast.IdentifierNode:
		return []string{n.Value}, n.Value != "$" && n.Value != "$env"
	case *ast.MemberNode:
		name, ok := n.Property.(*ast.StringNode)
		if !ok || n.Optional || n.Method || name.Value == "" || len(name.Value) > MaxFieldName {
			return nil, false
		}
		if id, ok := n.Node.(*ast.IdentifierNode); ok && (id.Value == "$" || id.Value == "$env") {
			return []string{name.Value}, true
		}
		path, ok := pathOf(n.Node)
		return append(path, name.Value), ok
	}
	return nil, false
}
