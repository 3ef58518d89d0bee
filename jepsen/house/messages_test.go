package house

import (
	"go/ast"
	"slices"
	"testing"
)

// readsMessages has the files that may look into the text of an error, and why nothing else tells them.
var readsMessages = map[string]string{
	"cmd/watershed/internal/commands/ownercmd/owner.go": "it only avoids printing a prefix twice",
	"internal/objects/errors.go":                        "the library of S3",
	"log/cause.go":                                      "older builds and formats record no code for a stopped source",
	"log/pulsar/bounds.go":                              "the library of Pulsar",
	"log/pulsar/library_producer.go":                    "the library of Pulsar",
	"processor/emit/valkey/connection.go":               "the first word of Valkey's errors is their code",
	"processor/emit/valkey/target.go":                   "the first word of Valkey's errors is their code",
	"region/wan/peer/hello.go":                          "the previous release refuses a version in words only",
	"processor/encode/json.go":                          "the library of Avro",
}

// A message is for people, and may be reworded. Code decides by types, codes and fields.
func TestNoCodeSearchesTheTextOfAnError(t *testing.T) {
	searches := []string{"Contains", "HasPrefix", "HasSuffix", "Cut", "CutPrefix", "CutSuffix", "Index", "Count", "MatchString"}
	for _, s := range sources(t) {
		if s.test() || within(s.room(), "jepsen") || within(s.room(), "bench") || readsMessages[s.path] != "" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && slices.Contains(searches, selected(call.Fun)) && slices.ContainsFunc(call.Args, isMessage) {
				t.Errorf("%s searches a message: give the error a type or a code", s.fset.Position(n.Pos()))
			}
			return true
		})
	}
}

// isMessage reports whether an expression is the text of an error or of a status.
func isMessage(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return ok && len(call.Args) == 0 && slices.Contains([]string{"Error", "Message"}, selected(call.Fun))
}

// selected returns the name after the dot of an expression, or "".
func selected(e ast.Expr) string {
	if s, ok := e.(*ast.SelectorExpr); ok {
		return s.Sel.Name
	}
	return ""
}
