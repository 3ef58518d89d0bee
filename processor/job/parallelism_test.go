package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
)

func TestParallelismNeedsItsFormatAndChangesNoMeaning(t *testing.T) {
	wide, err := LoadJob("a.yaml", []byte(minuteJob))
	if err != nil {
		t.Fatal(err)
	}
	narrow, err := LoadJob("a.yaml", []byte(minuteJob+"parallelism: 4"))
	if err != nil {
		t.Fatal(err)
	}
	if narrow.Parallelism != 4 || narrow.Review.SyntaxFormat != format.Parallelism {
		t.Errorf("the parallelism is %d, and needs format %d", narrow.Parallelism, narrow.Review.SyntaxFormat)
	}
	if _, updates := wide.Diff(narrow); wide.Meaning() != narrow.Meaning() || !slices.Equal(updates, []string{"parallelism"}) {
		t.Errorf("the meaning changes, or these change in place: %q", updates)
	}
}

func TestAnInvalidParallelismIsReportedAtItsPlace(t *testing.T) {
	for _, value := range []string{"0", "-1", "many", "65536", "[2]", "2\nemit: {sinks: [{kafka: {topic: out, partition_by: shard}}]}"} {
		_, err := LoadJob("a.yaml", []byte(minuteJob+"parallelism: "+value))
		if !strings.HasPrefix(fmt.Sprint(err), "a.yaml:4:14: ") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
