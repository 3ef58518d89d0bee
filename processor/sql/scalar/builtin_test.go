package scalar

import (
	"testing"

	"github.com/watershed-db/watershed/processor/expr"
)

func TestEachSignatureIsDeclaredOnce(t *testing.T) {
	tables := []map[string]function{
		numberFunctions, spellingFunctions, bytesFunctions, calendarFunctions, composingFunctions, jsonFunctions, collectionFunctions, textFunctions, timeFunctions,
	}
	seen := map[string]bool{}
	for _, s := range expr.SQLFunctions() {
		for _, table := range tables {
			if _, ok := table[s.Name]; ok {
				t.Errorf("%s has a row here, and another in package expr", s.Name)
			}
		}
		if seen[s.Name] {
			t.Errorf("two rows of package expr declare %s", s.Name)
		}
		seen[s.Name] = true
	}
}
