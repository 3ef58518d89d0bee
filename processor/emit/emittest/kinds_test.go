package emittest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
)

// A kind's contract runs in its driver's package, which knows how to start and read a target. So this test reads their sources.
func TestEveryKindRunsTheContract(t *testing.T) {
	names, err := filepath.Glob("../*/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	for _, kind := range sinks.Kinds {
		if call := fmt.Sprintf("\temittest.Run(t, %q, ", kind.Name); !bytes.Contains(all, []byte(call)) {
			t.Errorf("no test below processor/emit calls%s...)", call)
		}
	}
}
