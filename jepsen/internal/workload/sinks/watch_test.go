package sinks

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

func TestARowIsDueOnceAllSourcesHavePassedItsWindow(t *testing.T) {
	var records []stream.Record
	closing := newClosing(2, 1000)
	for i, step := range []struct {
		region, user string
		at           int64
		want         times
	}{
		{"east", "a", 100, nil},
		{"east", "b", 5000, nil},
		{"west", "b", 200, nil},
		{"west", "b", 1 << 50, nil}, // implausible
		{"west", "c", 1200, times{keyOf("a"): 100, keyOf("b"): 200}},
		{"west", "c", 1300, nil},
	} {
		records = append(records, stream.Record{Region: step.region, Time: time.Unix(0, 0), Value: fmt.Appendf(nil, `{"u":%q,"ts":%d}`, step.user, step.at)})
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
