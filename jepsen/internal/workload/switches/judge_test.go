package switches

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// line returns the row of a user in the window that ends at a second.
func line(second int64, user string, number int) string {
	return fmt.Sprintf(`{"window_start":%q,"window_end":%q,"key":{"u":%q},"n":1,"s":7,"version":%d}`,
		time.Unix(second-1, 0).UTC().Format(time.RFC3339), time.Unix(second, 0).UTC().Format(time.RFC3339), user, number)
}

// switchedAt1s returns the judge of a job whose first version has only user a, and whose second has only b.
func switchedAt1s(t *testing.T, forward bool) judge {
	t.Helper()
	j := judge{forward: forward, timeline: timeline{{math.MinInt64, version{1, 1}}, {1000, version{2, 2}}}}
	var err error
	j.rows, err = j.timeline.rows(func(v version) ([]oracle.Row, error) {
		user := []string{"a", "b"}[v.number-1]
		return []oracle.Row{{End: 1000, Line: []byte(line(1, user, v.number))}, {End: 2000, Line: []byte(line(2, user, v.number))}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestASinkIsWrongUnlessEachWindowHasTheRowsOfItsVersion(t *testing.T) {
	sent := func(text string, revision uint64, retracted bool) outlet.Version {
		v, err := versions.Parse([]byte(text), "first", 1)
		if err != nil {
			t.Fatal(err)
		}
		v.Rank.Revision, v.Retracted = revision, retracted
		return outlet.Version{Version: v}
	}
	old, stale, next := sent(line(1, "a", 1), 1, false), sent(line(2, "a", 1), 1, false), sent(line(2, "b", 2), 1, false)
	corrected, retraction := sent(line(2, "b", 2), versions.CorrectionStep+1, false), sent(line(2, "a", 1), versions.CorrectionStep, true)
	renamed := next
	renamed.ID.Generation = "second"
	for name, c := range map[string]struct {
		forward  bool
		got      []outlet.Version
		ends     bool
		breaches int
	}{
		"a switch":                       {true, []outlet.Version{old, next}, true, 0},
		"a row is lost":                  {true, []outlet.Version{old}, false, 0},
		"a row comes twice":              {true, []outlet.Version{old, next, next}, true, 1},
		"both versions send a window":    {true, []outlet.Version{old, stale, next}, false, 1},
		"rows name their own generation": {true, []outlet.Version{old, renamed}, true, 1},
		"a switch that needs correcting": {true, []outlet.Version{old, stale, retraction, corrected}, true, 3},
		"a correction":                   {false, []outlet.Version{old, stale, retraction, corrected}, true, 0},
		"a row is not retracted":         {false, []outlet.Version{old, stale, corrected}, false, 0},
		"a retraction ranks too low":     {false, []outlet.Version{old, stale, sent(line(2, "a", 1), 0, true), corrected}, false, 0},
	} {
		j := switchedAt1s(t, c.forward)
		if err, found := j.ending(c.got), j.breaches(c.got); (err == nil) != c.ends || len(found) != c.breaches {
			t.Errorf("%s: it ends with %v, and has versions that %q", name, err, slices.Sorted(maps.Keys(found)))
		}
	}
}

func TestAClosedWindowThatIsReadFromTwoVersionsIsFound(t *testing.T) {
	answer := func(number int, closed bool) []stream.Row {
		return []stream.Row{{Row: &watershedv1.Row{WindowEndMs: new(int64(1000)), Complete: closed}, Line: line(1, "a", number)}}
	}
	r := readings{}
	if found := slices.Concat(r.add("east", answer(1, false)), r.add("east", answer(2, true)), r.add("west", answer(2, true))); len(found) > 0 {
		t.Errorf("a window that changed while it was open: %q", found)
	}
	if found := r.add("west", answer(1, true)); len(found) != 1 {
		t.Errorf("a window that changed after it had closed: %q", found)
	}
}
