package job

import (
	"github.com/watershed-db/watershed/processor/plan"
)

// settleJobRows sets how a stage reads the rows of other jobs.
func (j *draft) settleJobRows() {
	stored := j.terms.stored
	unique := stored.UniqueRows && j.stage().CanDeduplicateRows()
	for i := range j.Inputs {
		in := &j.Inputs[i]
		in.UniqueRows = unique
		in.RanksRevisions = !stored.UnrankedUpserts && j.mergesUpserts(*in)
		in.OrdersRevisions = in.RanksRevisions && !stored.UnorderedUpserts
		in.FollowsRebuilds = !stored.UnrankedTopics && j.isOneRegionsRows(*in)
	}
}

// isOneRegionsRows reports whether an input is a table of another job's rows, each of which comes from only one region's topic.
func (j *draft) isOneRegionsRows(in plan.Input) bool {
	return in.RegionalRows || (in.Envelope == plan.JobRows && j.where.Regional)
}

// mergesUpserts reports whether an input keeps one current row of all regions' upserts. A temporal join keeps each by its time.
func (j *draft) mergesUpserts(in plan.Input) bool {
	return in.Envelope == plan.Upsert && plan.HasOwnTimes(&in) && !j.where.Regional && (j.join() == nil || j.join().Kind != plan.Lookup)
}
