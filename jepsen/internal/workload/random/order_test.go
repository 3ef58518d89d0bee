package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// orderedRun is a minute in which two regions each write an event of one key in every second. The topic in east has the rows in order.
type orderedRun struct {
	sinks
	events []stream.Record // an event's id is its index
	topic  []int
	header map[string]string
}

var runBegins = time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)

func arrivalOf(id int) time.Duration { return time.Duration(id) * time.Second / 2 }

func newOrderedRun(job spec) *orderedRun {
	job.pace, job.form = pace{"random", time.Second}, appends
	job.columns = []column{idColumn, keyColumn}
	h := &orderedRun{sinks: sinks{spec: &job, waits: true, unchangedUntil: forever}, header: map[string]string{"epoch": "1", "revision": "1"}}
	for id := range 120 {
		region := []string{"east", "west"}[id%2]
		h.events = append(h.events, stream.Record{Region: region, Offset: int64(id / 2), Arrived: arrivalOf(id), Value: event(id, "a", 1, runBegins.Add(arrivalOf(id)))})
		h.topic = append(h.topic, id)
	}
	return h
}

// delay moves the row of an event behind that of another.
func (h *orderedRun) delay(id, behind int) {
	h.topic = slices.DeleteFunc(h.topic, func(other int) bool { return other == id })
	h.topic = slices.Insert(h.topic, slices.Index(h.topic, behind)+1, id)
}

func (h *orderedRun) fault(name string, begin, end time.Duration) {
	h.faults = append(h.faults, journal.Fault{Name: name, Begin: begin * time.Second, End: end * time.Second})
}

func (h *orderedRun) judge(t *testing.T) (judged int, _ *stage.Mismatch) {
	h.arrivals = h.arrivalsOf(map[string][]stream.Record{events: h.events}, []partition{{events, "east", 0}, {events, "west", 0}})
	var topic []record
	for i, id := range h.topic {
		end := runBegins.Add(arrivalOf(id) + time.Second/2)
		value := fmt.Appendf(nil, `{"id":%d,"k":"a","window_start":%q,"window_end":%q}`, id, end.Add(-time.Second/2).Format(timeLayouts[2]), end.Format(timeLayouts[2]))
		r, err := h.parseRecord(stream.Record{Region: "east", Value: value, Arrived: arrivalOf(i) + 2*time.Second, Headers: h.header})
		if err != nil {
			t.Fatal(err)
		}
		topic = append(topic, r)
	}
	return h.judgeOrder(topic)
}

func TestARowMayFollowALaterOneOnlyWhereTheManualSaysSo(t *testing.T) {
	var (
		stateless = spec{stateless: true}
		over      = spec{step: overStep}
		first     = spec{step: firstStep, keyed: true}
		windows   = spec{windowed: true}
	)
	// Event 80 is east's, at 40 s. Event 81 is west's.
	sameRegion := func(h *orderedRun) { h.delay(80, 82) }
	otherRegion := func(h *orderedRun) { h.delay(80, 81) }
	isLate := func(h *orderedRun) { h.events[80].Value = event(80, "a", 1, runBegins.Add(38*time.Second)) }
	pauses := func(h *orderedRun) {
		h.events = slices.DeleteFunc(h.events, func(r stream.Record) bool { return r.Region == "east" && r.Offset > 35 && r.Offset < 40 })
	}
	fault := func(name string, begin, end time.Duration) func(*orderedRun) {
		return func(h *orderedRun) { h.fault(name, begin, end) }
	}
	partial := func(h *orderedRun) { h.waits = false }
	type changes = []func(*orderedRun)
	for name, c := range map[string]struct {
		job     spec
		changes changes
		wrong   bool
	}{
		"a partition's order is lost":        {stateless, changes{sameRegion}, true},
		"also that of a late record":         {stateless, changes{isLate, sameRegion}, true},
		"partitions have no order":           {stateless, changes{otherRegion}, false},
		"a kill is no excuse":                {stateless, changes{sameRegion, fault("kill", 39, 41)}, true},
		"unless the job was rescaled":        {stateless, changes{sameRegion, fault("kill", 39, 41), func(h *orderedRun) { h.rescaled = true }}, false},
		"a repair refills a topic":           {stateless, changes{sameRegion, fault("recreate-topic", 41, 42)}, false},
		"a repair follows a switch":          {stateless, changes{sameRegion, func(h *orderedRun) { h.unchangedUntil = time.Second }}, false},
		"a producer has repeated the record": {stateless, changes{sameRegion, func(h *orderedRun) { h.events = append(h.events, h.events[80]) }}, false},
		"another sink, and no key":           {spec{stateless: true, shared: true}, changes{sameRegion}, false},
		"another sink, and a key":            {spec{stateless: true, shared: true, keyed: true}, changes{sameRegion}, true},
		"a key has no order across regions":  {spec{stateless: true, shared: true, keyed: true}, changes{otherRegion}, false},

		"a key's order is lost":          {over, changes{otherRegion}, true},
		"its record is late":             {over, changes{isLate, sameRegion}, false},
		"its partition was idle":         {over, changes{pauses, sameRegion}, false},
		"the later row is partial":       {over, changes{otherRegion, partial}, false},
		"the later row is complete":      {over, changes{otherRegion, partial, func(h *orderedRun) { h.header["complete"] = "true" }}, true},
		"a region is cut off":            {over, changes{otherRegion, fault("partition", 39, 41)}, false},
		"it has just returned":           {over, changes{otherRegion, fault("partition", 20, 35)}, false},
		"it has returned long before":    {over, changes{otherRegion, fault("partition", 5, 10)}, true},
		"one partition's, in a fault":    {over, changes{sameRegion, fault("partition", 39, 41)}, true},
		"one partition's, after a union": {spec{step: overStep, unites: true}, changes{sameRegion, fault("partition", 39, 41)}, false},
		"a rescale is no excuse":         {over, changes{otherRegion, fault("rescale", 39, 41)}, true},
		"first records":                  {first, changes{otherRegion}, true},
		"first records without a key":    {spec{step: firstStep}, changes{otherRegion}, false},
		"pairs":                          {spec{step: joinStep, keyed: true}, changes{sameRegion}, false},
		"windows":                        {windows, changes{otherRegion}, true},
		"a late record opens a window":   {windows, changes{isLate, otherRegion}, false},
	} {
		h := newOrderedRun(c.job)
		if judged, err := h.judge(t); err != nil || (c.wrong && judged < 50) {
			t.Errorf("%s: of the right order, %d rows are judged: %v", name, judged, err)
		}
		for _, change := range c.changes {
			change(h)
		}
		if _, err := h.judge(t); (err != nil) != c.wrong {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSeedsDrawKeysAndFiltersAfterEveryStep(t *testing.T) {
	seen := map[step]bool{}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := drawJobs(r, pace{"random", time.Second}, defaults{defaultForms: seed%2 == 0}, 1)[0]
		s.drawOrder(r)
		if file := s.file(0); s.keyed && strings.Contains(file, "WHERE v > 0") && (strings.Contains(file, "kafka.key") || strings.Contains(file, "key.fields")) {
			seen[s.step] = true
		}
	}
	if len(seen) != int(joinStep) {
		t.Errorf("only these steps have both: %v", seen)
	}
}
