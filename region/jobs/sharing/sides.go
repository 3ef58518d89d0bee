package sharing

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Sides says how a generation writes its side outputs. named says that records must name it, since the job has or had others. muted lists the
// topics that get nothing yet: a replay leaves those of earlier generations to them until the switch, or it would repeat every record there.
func (f Files) Sides(id crdt.GenerationID) (named bool, muted []string) {
	g, _ := f.Generation(id)
	named = len(f.Generations) > 1 || g.Number > 1
	if f.Rescaling() { // both generations have the same cursors
		return named, nil
	}
	if g.Number <= f.Serving().Number {
		return named, nil
	}
	for _, earlier := range f.Generations {
		if j := f.Of(earlier.ID); j != nil && earlier.Number < g.Number {
			for _, topic := range j.SideOutputs.All() {
				muted = append(muted, topic)
			}
		}
	}
	slices.Sort(muted)
	return named, slices.Compact(muted)
}
