package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// doubtWarning begins the warnings about records that were taken.
const doubtWarning = "records may not count as the job means them to"

// leftOutWarnsFor is how long a record that was left out is among a job's warnings.
const leftOutWarnsFor = time.Hour

// addLeftOut gives a job the latest record of each input and outcome that its workers have left out, and warns of recent ones.
func addLeftOut(j *watershedv1.Job, status func(*watershedv1.SourcePoint) coordinator.SourceStatus, now time.Time) {
	type kind struct {
		input   uint32
		outcome string
		doubt   string
	}
	latest := map[kind]*watershedv1.LeftOut{}
	for _, src := range j.GetSources() {
		for _, l := range status(src.GetPoint()).LeftOut {
			k := kind{input: src.GetPoint().GetInput(), outcome: l.GetOutcome()}
			if k.outcome == crdt.Counted.String() {
				k.doubt = l.GetReason()
			}
			if l.GetReadMs() >= latest[k].GetReadMs() {
				latest[k] = l
			}
		}
	}
	byKind := func(a, b kind) int {
		return cmp.Or(cmp.Compare(a.input, b.input), cmp.Compare(a.outcome, b.outcome), cmp.Compare(a.doubt, b.doubt))
	}
	for _, k := range slices.SortedFunc(maps.Keys(latest), byKind) {
		l := latest[k]
		what := doubtWarning
		if l.GetOutcome() != crdt.Counted.String() { // which stands for a doubt
			j.LeftOut, what = append(j.LeftOut, l), "records are left out as "+l.GetOutcome()
		}
		if now.Sub(time.UnixMilli(l.GetReadMs())) < leftOutWarnsFor {
			warning := warnQuoting(j, fmt.Sprintf("%s; the latest is %s offset %d: ", what, l.GetSource(), l.GetOffset()), l.GetReason())
			if l.GetOutcome() == crdt.Counted.String() {
				j.Doubts = append(j.Doubts, warning)
			}
		}
	}
	addSuspicions(j, status)
}
