package house

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

func TestPlansKnowNoYAML(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() || !slices.Contains([]string{"processor/expr", "processor/plan", "processor/rows"}, s.room()) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				if strings.Contains(n.Path.Value, "yaml") {
					t.Errorf("%s imports %s", s.path, n.Path.Value)
				}
			case *ast.SelectorExpr:
				if isIdent(n.X, "strict") && n.Sel.Name != "Shorten" && n.Sel.Name != "DidYouMean" {
					t.Errorf("%s: strict.%s is for readers of YAML", s.fset.Position(n.Pos()), n.Sel.Name)
				}
			}
			return true
		})
	}
}

// dispatches lists the files that may look at the type of a body, each with what it chooses.
var dispatches = map[string]string{
	"processor/worker/feeder.go":                "what reads the sources",
	"processor/internal/evaluator/evaluator.go": "what a record gives to its cell",
	"processor/jobview/stage.go":                "the words for a stage",
	"processor/rows/json.go":                    "the form of a row",
}

func TestCodeAsksWhatABodyNeedsAndNotItsKind(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() || s.room() == "processor/job" || s.room() == "processor/plan" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			asks := false
			switch n := n.(type) {
			case *ast.BinaryExpr:
				asks = selects(n.X, "Pipe", "Fold") && isIdent(n.Y, "nil")
			case *ast.TypeAssertExpr:
				asks = selects(n.X, "Body") && dispatches[s.path] == ""
			}
			if asks {
				t.Errorf("%s asks which kind a job is: ask its Needs or its Outputs", s.fset.Position(n.Pos()))
			}
			return true
		})
	}
}

func isIdent(x ast.Expr, name string) bool {
	id, ok := x.(*ast.Ident)
	return ok && id.Name == name
}

// selects reports whether x is a field or method of one of some names.
func selects(x ast.Expr, names ...string) bool {
	sel, ok := x.(*ast.SelectorExpr)
	return ok && slices.Contains(names, sel.Sel.Name)
}
