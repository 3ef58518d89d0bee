package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// shortRanking is the length up to which the usual limit leaves 64 KiB for each place.
const shortRanking = 16

// needsRoom reports whether an aggregate is a long ranking whose places become rows of their own, so that no sink has to take the whole
// list. Ties could fill any room.
func (s *Stage) needsRoom(a Aggregate) bool {
	explodes := func(other *Stage) bool {
		return slices.ContainsFunc(other.Inputs, func(in Input) bool { return in.Staged && in.Explode == a.Name })
	}
	long := a.Op.Spec().Parameter == aggregate.LengthTies && a.Param.Length() > shortRanking && !a.Param.Ties()
	return long && slices.ContainsFunc(s.Plan.Stages, explodes)
}

// makeRoom raises the limit of the stage's rankings that need it.
func (s *Stage) makeRoom() {
	all := s.aggregates()
	for i, a := range all {
		if !s.Plan.Stored.ShortRankings && s.needsRoom(a) {
			all[i].Param |= aggregate.Roomy
		}
	}
}
