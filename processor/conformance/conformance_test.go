package conformance_test

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/conformance"
	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

// TestMain makes a processor of this program where a test starts it as one: its function gives the number of the call.
func TestMain(m *testing.M) {
	if os.Getenv("WATERSHED_SOCKET") != "" {
		calls := int64(0)
		processor.Serve("counter", processor.Map("count", 1, func(r record) (record, error) {
			calls++
			return record{calls}, nil
		}))
	}
	os.Exit(m.Run())
}

type record struct{ N int64 }

func TestAFunctionThatDependsOnMoreThanItsRecordFails(t *testing.T) {
	var failed []string
	err := conformance.Run(context.Background(), []string{os.Args[0]}, func(r conformance.Result) {
		if r.Err != nil {
			failed = append(failed, r.Check+": "+r.Err.Error())
		}
	})
	if err == nil || len(failed) != 1 || !strings.Contains(failed[0], "alone: a function must depend on nothing but its record") {
		t.Errorf("%v: %q", err, failed)
	}
}

func TestAProgramThatDoesNotServeFailsWithItsStatusAndOutput(t *testing.T) {
	var failed []string
	err := conformance.Run(context.Background(), []string{"sh", "-c", "echo no such module; exit 3"}, func(r conformance.Result) {
		failed = append(failed, r.Err.Error())
	})
	if err == nil || len(failed) != 1 || !strings.Contains(failed[0], "exited before it served a request") || !strings.Contains(failed[0], "exit status 3") ||
		!strings.Contains(failed[0], "no such module") {
		t.Errorf("%v: %q", err, failed)
	}
}
