package house

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// timed lists the functions that may compare real time that has passed, each with the reason. A busy machine fails none of them.
var timed = map[string]string{
	"cmd/watershed/internal/dev TestProxyDelaysDataAndTheEndOfAStream": "a delay between real sockets shows only as a least time",
	"jepsen/internal/network takes":                                    "so does one that the kernel adds",
	"internal/objects contractBig":                                     "a server's timestamp is of the last hour",
	"region/raft/probe TestOnlySignedDatagramsCount":                   "more time allows more questions",
}

// pausing lists the tests that may let real time pass outside of a poll, each with the reason.
var pausing = map[string]string{
	"jepsen/internal/skew TestDriftChangesTheSpeedOfBothClocks": "a clock's speed shows only over time",
	"log/mirror TestACopyGoesOnFromAnother":                     "it kills a mirror at a random moment",
}

// It sees time.Since in a condition. A duration that reaches one by another way looks like a difference of simulated times.
func TestNoTestAssertsOnElapsedTime(t *testing.T) {
	checkRealTime(t, timed, "await an event, or use testing/synctest; do not compare elapsed time", func(f *ast.FuncDecl) (found []ast.Node) {
		ast.Inspect(f, func(n ast.Node) bool {
			if branch, ok := n.(*ast.IfStmt); ok && (measures(branch.Init) || measures(branch.Cond)) && endsTest(branch.Body) {
				found = append(found, n)
			}
			return true
		})
		return found
	})
}

// A pause in a loop paces a poll or a load, and one in a function literal makes a stand-in slow. Neither awaits an outcome.
func TestNoTestSleeps(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() && mentions(s.file, "time", "Sleep") {
			t.Errorf("%s calls time.Sleep: await a condition, do not sleep", s.path)
		}
	}
	checkRealTime(t, pausing, "await a condition, do not sleep", func(f *ast.FuncDecl) (found []ast.Node) {
		var visit func(n ast.Node) bool
		visit = func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ForStmt, *ast.FuncLit:
				return false
			case *ast.CallExpr:
				if selects(n.Fun, "Run") && len(n.Args) == 2 { // a subtest
					if body, ok := n.Args[1].(*ast.FuncLit); ok {
						ast.Inspect(body.Body, visit)
					}
				}
			case *ast.BlockStmt:
				for _, statement := range n.List {
					if pauses(statement) {
						found = append(found, statement)
					}
				}
			}
			return true
		}
		if strings.HasPrefix(f.Name.Name, "Test") {
			ast.Inspect(f, visit)
		}
		return found
	})
}

// checkRealTime reports what find finds in the functions of tests that run in real time, except in the allowed ones.
func checkRealTime(t *testing.T, allowed map[string]string, advice string, find func(*ast.FuncDecl) []ast.Node) {
	t.Helper()
	tests := slices.DeleteFunc(sources(t), func(s source) bool { return !s.test() })
	bubbles := map[string][]string{} // by package, the functions that start one of synctest
	for _, s := range tests {
		for _, f := range s.functions() {
			if mentions(f, "synctest", "Test") {
				bubbles[s.room()] = append(bubbles[s.room()], f.Name.Name)
			}
		}
	}
	used := map[string]bool{}
	for _, s := range tests {
		for _, f := range s.functions() {
			name := s.room() + " " + f.Name.Name
			virtual := contains(f, func(id *ast.Ident) bool { return slices.Contains(bubbles[s.room()], id.Name) })
			if virtual || strings.HasPrefix(f.Name.Name, "Benchmark") {
				continue
			}
			for _, n := range find(f) {
				if used[name] = true; allowed[name] == "" {
					t.Errorf("%s: %s: %s", s.fset.Position(n.Pos()), f.Name.Name, advice)
				}
			}
		}
	}
	for name := range allowed {
		if !used[name] {
			t.Errorf("%s needs no exception: remove it", name)
		}
	}
}

func (s source) functions() (out []*ast.FuncDecl) {
	for _, d := range s.file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			out = append(out, f)
		}
	}
	return out
}

// contains reports whether a part of a syntax tree, which may be absent, matches.
func contains[N ast.Node](tree ast.Node, matches func(N) bool) bool {
	if tree == nil {
		return false
	}
	for n := range ast.Preorder(tree) {
		if part, ok := n.(N); ok && matches(part) {
			return true
		}
	}
	return false
}

// mentions reports whether a syntax tree has one of some names of a package.
func mentions(tree ast.Node, pkg string, names ...string) bool {
	return contains(tree, func(sel *ast.SelectorExpr) bool { return isIdent(sel.X, pkg) && selects(sel, names...) })
}

func measures(tree ast.Node) bool { return mentions(tree, "time", "Since") }

// endsTest reports whether a branch fails its test, or ends it before a failure that follows.
func endsTest(branch *ast.BlockStmt) bool {
	return contains(branch, func(sel *ast.SelectorExpr) bool { return selects(sel, "Error", "Errorf", "Fatal", "Fatalf") }) ||
		contains(branch, func(r *ast.ReturnStmt) bool { return len(r.Results) == 0 })
}

func pauses(statement ast.Stmt) bool {
	x, ok := statement.(*ast.ExprStmt)
	if !ok {
		return false
	}
	switch x := x.X.(type) {
	case *ast.UnaryExpr:
		return mentions(x, "time", "After")
	case *ast.CallExpr:
		return mentions(x.Fun, "clock", "Sleep")
	}
	return false
}
