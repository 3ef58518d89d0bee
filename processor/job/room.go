package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/plan"
)

// shortRanking is the length up to which the usual limit leaves 64 KiB for each place.
const shortRanking = 16

// needsRoom reports whether an aggregate is a long ranking whose places become rows of their own, so that no sink has to take the whole
// list. Ties could fill any room.
func (j *draft) needsRoom(a plan.Aggregate) bool {
	explodes := func(s *draft) bool {
		return slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return in.Staged && in.Explode == a.Name })
	}
	long := a.Op.Spec().Parameter == aggregate.LengthTies && a.Param.Length() > shortRanking && !a.Param.Ties()
	return long && slices.ContainsFunc(j.Stages(), explodes)
}

// makeRoom raises the limit of the rankings that need it. j is the last stage.
func (j *draft) makeRoom() {
	for _, s := range j.Stages() {
		for i, a := range s.Aggregates {
			if !j.terms.stored.ShortRankings && j.needsRoom(a) {
				s.Aggregates[i].Param |= aggregate.Roomy
			}
		}
	}
}
