package sinks

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

func TestARowIsDueOnceAllSourcesOfOneRegionHavePassedItsWindow(t *testing.T) {
	var records []stream.Record
	closing := newClosing(2, 1000)
	for i, step := range []struct {
		region    string
		partition int
		user      string
		at        int64
		want      times
	}{
		{"lost", 0, "a", 50, nil},
		{"lost", 1, "a", 60, nil},
		{"east", 0, "a", 100, nil},
		{"east", 0, "b", 5000, nil},
		{"east", 1, "b", 200, nil},
		{"east", 1, "b", 1 << 50, nil}, // implausible
		{"east", 1, "c", 1200, times{keyOf("a"): 100, keyOf("b"): 200}},
		{"east", 1, "c", 1300, nil},
	} {
		records = append(records, stream.Record{Region: step.region, Partition: step.partition, Time: time.Unix(0, 0), Value: fmt.Appendf(nil, `{"u":%q,"ts":%d}`, step.user, step.at)})
		if got := closing.due(records); !maps.Equal(got, step.want) {
			t.Errorf("step %d: %v is due, want %v", i, got, step.want)
		}
	}
}

func TestOneKeyWithoutItsRowKeepsTheWaitOpen(t *testing.T) {
	view := history{sent(3, 7)}
	for _, c := range []struct {
		due  times
		want bool
	}{{times{keyOf("u"): 1999}, true}, {times{keyOf("u"): 2000}, false}, {times{keyOf("u"): 100, keyOf("stuck"): 100}, false}} {
		if got := c.due.reachedBy(view); got != c.want {
			t.Errorf("%v is reached: %t, want %t", c.due, got, c.want)
		}
	}
}
