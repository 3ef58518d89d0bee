package logwatch

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/log"
)

// keptAnswers is how many answers back Report.Ends goes. A record takes less long to reach every shard.
const keptAnswers = 4

// answer is the outcome of one question to the cluster.
type answer struct {
	asked, ended time.Time
	about        []log.Partition
	ends         map[log.Partition]log.End
	failed       bool
}

// answers turns a cluster's answers into Reports. It has no clock.
type answers struct {
	last    []answer // the newest first
	report  Report
	excused bool // the last failure was not counted
}

// take adds an answer, and returns what is known then.
func (h *answers) take(a answer) Report {
	// A question that ends long after its deadline says that this process was paused, and nothing of the cluster.
	h.excused = a.failed && !h.excused && a.ended.Sub(a.asked) > askWithin+askEvery/4
	if h.excused {
		return h.report
	}
	next := Report{Up: !a.failed, Silent: map[log.Partition]time.Time{}, Ends: map[log.Partition]int64{}}
	began := a.asked.Add(-askEvery / 2) // a silence begins somewhere between two questions
	if a.failed {
		next.Down = cmp.Or(h.report.Down, began)
	} else {
		next.UpSince, next.UpUntil = cmp.Or(h.report.UpSince, a.asked), a.asked
	}
	h.last = slices.Insert(h.last[:min(len(h.last), keptAnswers-1)], 0, a)
	for _, p := range a.about {
		if _, ok := a.ends[p]; !ok {
			next.Silent[p] = cmp.Or(h.report.Silent[p], began)
		}
		for _, earlier := range h.last {
			end, ok := earlier.ends[p]
			if !ok {
				break // a log that comes back may have much more than before
			}
			next.Ends[p] = end.Committed
		}
	}
	h.report = next
	return next
}
