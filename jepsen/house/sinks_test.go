package house

import (
	"go/ast"
	"strings"
	"testing"
)

// The core asks internal/sinks for a kind's descriptor or a sink's traits, so that a new kind changes nothing in it.
func TestTheCoreNamesNoKindOfSink(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() || !within(s.room(), "region") && !within(s.room(), "processor/plan") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			x, ok := sel.X.(*ast.Ident)
			name := sel.Sel.Name
			if ok && (x.Name == "job" || x.Name == "sinks") && (name == "KafkaKind" || name != "Sink" && strings.HasSuffix(name, "Sink")) {
				t.Errorf("%s: %s.%s names a kind of sink", s.fset.Position(n.Pos()), x.Name, name)
			}
			return true
		})
	}
}
