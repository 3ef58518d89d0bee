package expr

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// exactParts returns the parts of an expression whose digits make up those of its result: what is added, multiplied or chosen. Under
// decimal(x, s) such fields are read from their digits. A division or a call takes its numbers as it does anywhere else.
func exactParts(n ast.Node) []ast.Node {
	var parts []ast.Node
	switch n := n.(type) {
	case *ast.UnaryNode:
		parts = []ast.Node{n.Node}
	case *ast.BinaryNode:
		if slices.Contains([]string{"+", "-", "*", "??"}, n.Operator) {
			parts = []ast.Node{n.Left, n.Right}
		}
	case *ast.ConditionalNode:
		parts = []ast.Node{n.Exp1, n.Exp2}
	case *ast.CallNode:
		if id, ok := n.Callee.(*ast.IdentifierNode); ok && id.Value == coalesceName {
			parts = n.Arguments
		}
	}
	all := []ast.Node{n}
	for _, part := range parts {
		all = append(all, exactParts(part)...)
	}
	return all
}
