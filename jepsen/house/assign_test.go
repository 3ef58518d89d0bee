package house

import (
	"go/ast"
	"slices"
	"testing"
)

// A reader takes the head of an if for a question, and misses a change that outlasts it.
func TestNoFieldIsAssignedInTheHeadOfAnIfOrSwitch(t *testing.T) {
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			var head ast.Stmt
			switch n := n.(type) {
			case *ast.IfStmt:
				head = n.Init
			case *ast.SwitchStmt:
				head = n.Init
			}
			if assignsField(head) {
				t.Errorf("%s: assign the field on a line of its own", s.fset.Position(head.Pos()))
			}
			return true
		})
	}
}

func assignsField(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Lhs, isField)
	case *ast.IncDecStmt:
		return isField(s.X)
	}
	return false
}

func isField(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return true
	case *ast.IndexExpr:
		return isField(e.X)
	case *ast.StarExpr:
		return isField(e.X)
	}
	return false
}
