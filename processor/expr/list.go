package expr

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"

	"github.com/watershed-db/watershed/crdt"
)

// MaxListItems bounds the numbers and texts in all `in` lists of a file that don't count towards an expression's own limits.
const MaxListItems = 100_000

// sizeWithoutLists returns the bytes and tokens of an expression outside its lists of numbers and texts. Those don't nest, so their
// length does not make the parser go deeper.
func sizeWithoutLists(src string) (length, count int) {
	tokens, _ := lexer.Lex(file.NewSource(src)) // the parser reports the error
	runes := []rune(src)
	length = len(src)
	count = len(tokens)
	open := -1 // the token that begins a list
	for i, t := range tokens {
		switch {
		case t.Is(lexer.Bracket, "["):
			open = i
		case t.Is(lexer.Bracket, "]") && open >= 0:
			length -= len(string(runes[tokens[open].From+1 : t.From]))
			count -= i - open - 1
			open = -1
		case t.Kind == lexer.Number, t.Kind == lexer.String, t.Is(lexer.Operator, ","):
		case t.Is(lexer.Operator, "-") && i+1 < len(tokens) && tokens[i+1].Kind == lexer.Number:
		default:
			open = -1
		}
	}
	return length, count
}

// literalParts returns how many parts a list has, if it has only numbers and texts.
func literalParts(list *ast.ArrayNode) (parts int, ok bool) {
	for _, item := range list.Nodes {
		if minus, is := item.(*ast.UnaryNode); is && minus.Operator == "-" {
			item, parts = minus.Node, parts+1
		}
		switch item.(type) {
		case *ast.IntegerNode, *ast.FloatNode, *ast.StringNode:
			parts++
		default:
			return 0, false
		}
	}
	return parts, true
}

// in compiles x in [a, b, ...]: a chain of ==.
func (c *compiler) in(n *Node, x evalFn, items []evalFn) evalFn {
	if len(items) > 8 && !slices.ContainsFunc(n.Args[1:], func(item *Node) bool { return !item.isNumberOrText() }) {
		return inSorted(x, items, c.sqlNulls)
	}
	return inTurn(x, items, equalSpelled, c.sqlNulls)
}

// isNumberOrText reports whether a part is a literal number, with or without a minus, or a literal text.
func (n *Node) isNumberOrText() bool {
	if n.Op == Unary && n.Name == "-" {
		n = n.Args[0]
	}
	return n.Op == Literal && n.Type&(Number|Text) != 0
}

func inTurn(x evalFn, items []evalFn, equal func(x, y crdt.Value) bool, sqlNulls bool) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := x(rec)
		if err != nil {
			return v, err
		}
		none := crdt.Bool(false)
		for _, item := range items {
			k, err := item(rec)
			if err != nil {
				return k, err
			}
			if sqlNulls && (v.IsNull() || k.IsNull()) {
				none = crdt.Null()
			} else if equal(v, k) {
				return crdt.Bool(true), nil
			}
		}
		return none, nil
	}
}

// inSorted answers as inTurn does for numbers and texts, by binary search.
func inSorted(x evalFn, items []evalFn, sqlNulls bool) evalFn {
	values := make([]crdt.Value, len(items))
	for i, item := range items {
		values[i], _ = item(nil) // a number or a text can't fail
	}
	slices.SortFunc(values, crdt.Compare)
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := x(rec)
		if err != nil || sqlNulls && v.IsNull() {
			return v, err
		}
		_, found := slices.BinarySearchFunc(values, v, crdt.Compare)
		if !found && v.Kind() == crdt.KindRaw { // it also equals the number that it spells
			if n, ok := number(v); ok {
				_, found = slices.BinarySearchFunc(values, n, crdt.Compare)
			}
		}
		return crdt.Bool(found), nil
	}
}
