package random

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// repeatsAtMost is how many of its last seconds a group may get again after a move.
const repeatsAtMost = 10 * time.Second

// journey is the history of a consumer group.
type journey struct {
	stays   []stay
	lag     time.Duration
	removed []string // the regions that never return
}

// stay is a group's time in one region.
type stay struct {
	region  string
	from    time.Duration
	records []record // each has arrived when the group processed it
}

func (j journey) String() string {
	return strings.Join(lists.Map(j.stays, func(s stay) string { return fmt.Sprintf("in %s from %.1f s", s.region, s.from.Seconds()) }), ", ")
}

func recordsOf(stays []stay) []record {
	return slices.Concat(lists.Map(stays, func(s stay) []record { return s.records })...)
}

// judge returns errors as stream.Settle asks.
func (j journey) judge(s sinks, want []row) error {
	for i := 1; i < len(j.stays); i++ {
		if err := j.judgeRepeats(s, j.stays[i-1], j.stays[i]); err != nil {
			return err
		}
	}
	switch {
	case s.form == appends:
		return j.judgeAppends(s)
	case slices.ContainsFunc(j.stays, func(at stay) bool { return slices.Contains(j.removed, at.region) }):
		return nil // the guarantee has it reload its copy, from a topic that is judged already
	}
	return compare(lastRows(recordsOf(j.stays)), want)
}

// judgeAppends checks that the group has got each row of the job's result, under the header `row` that its last region gives it.
func (j journey) judgeAppends(s sinks) error {
	region := j.stays[len(j.stays)-1].region
	missed := map[versions.ID]record{}
	for _, r := range slices.Concat(s.topics[region], correctionsOf(s.topics[region], s.corrections[region])) {
		missed[r.version.ID] = r
	}
	maps.DeleteFunc(missed, func(_ versions.ID, r record) bool { return r.version.Retracted })
	for _, r := range recordsOf(j.stays) {
		delete(missed, r.version.ID)
	}
	if len(missed) == 0 {
		return nil
	}
	lines := lists.Map(slices.Collect(maps.Values(missed)), record.String)
	slices.Sort(lines)
	return &stage.Mismatch{Summary: fmt.Sprintf("it has missed %d rows", len(missed)), Records: lines}
}

// judgeRepeats checks that a move has repeated only the group's last seconds. Only seconds without faults count, since mirrors may be
// unable to translate offsets during one.
func (j journey) judgeRepeats(s sinks, left, next stay) error {
	settled := lastCalm(s.faults, left.from, next.from, repeatsAtMost+s.grace)
	type place struct {
		partition int
		offset    int64
	}
	read, old := map[row]record{}, map[place]bool{}
	for _, r := range until(left.records, settled) {
		read[r.row] = r
	}
	for _, r := range until(s.topics[next.region], settled-j.lag) { // a later record with the same values is a new one
		old[place{r.Partition, r.Offset}] = true
	}
	for _, r := range next.records {
		if first, repeated := read[r.row]; repeated && r.row != "" && old[place{r.Partition, r.Offset}] {
			return stream.Violates(verdict.Groups, fmt.Sprintf("in %s it gets a row again that it had read %.0f s before its move",
				next.region, (next.from-first.Arrived).Seconds()), first.String(), r.String())
		}
	}
	return nil
}

// lastCalm returns the beginning of the last span of a length between two times that no fault or its recovery has touched, or 0.
func lastCalm(faults []journal.Fault, from, to, length time.Duration) time.Duration {
	for _, f := range slices.Backward(faults) {
		if f.Overlaps(to-length-continueWithin, to) {
			to = f.Begin
		}
	}
	if to-length < from {
		return 0
	}
	return to - length
}
