package job

import (
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
)

// rebuildsPin is pinned by a job that follows a regional job's rows through a rebuild of their region.
const rebuildsPin = "rebuilds"

// settleJobRows sets how a stage reads the rows of other jobs, as far as the job's versions have it.
func (j *Job) settleJobRows() {
	unique := j.versions.has(plan.UniqueRowsPin) && j.stage().CanDeduplicateRows()
	for i := range j.Inputs {
		in := &j.Inputs[i]
		in.UniqueRows = unique
		in.RanksRevisions = j.versions.has(plan.UpsertRevisionsPin) && j.mergesUpserts(*in)
		in.OrdersRevisions = in.RanksRevisions && j.versions.of(plan.UpsertRevisionsPin) > 1
		in.FollowsRebuilds = j.versions.has(rebuildsPin) && j.isOneRegionsRows(*in)
	}
}

// isOneRegionsRows reports whether an input is a table of another job's rows, each of which comes from only one region's topic.
func (j *Job) isOneRegionsRows(in plan.Input) bool {
	return in.RegionalRows || (in.Envelope == plan.JobRows && j.where.Regional)
}

func readsOneRegionsRows(j *Job) bool { return slices.ContainsFunc(j.Inputs, j.isOneRegionsRows) }

// mergesUpserts reports whether an input keeps one current row of all regions' upserts. A temporal join keeps each by its time.
func (j *Job) mergesUpserts(in plan.Input) bool {
	return in.Envelope == plan.Upsert && plan.HasOwnTimes(&in) && !j.where.Regional && (j.join() == nil || j.join().Kind != plan.Lookup)
}
