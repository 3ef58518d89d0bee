package switching

import (
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
)

// Two kinds of job need more than a replay that has caught up. Both compare a View with the one from when the command began.

// NeedsOffsets reports whether Lacks needs the Logs of its views.
func (v View) NeedsOffsets(id crdt.GenerationID) bool {
	return v.generation(id).global() || v.serving().global()
}

// Lacks fails while a generation lacks records that the serving one had when the command began. After a switch of a global window
// its counts would go back. Other views have no Logs, and pass.
func (v View) Lacks(id crdt.GenerationID, began View) error {
	to, old := v.generation(id), began.serving()
	for _, log := range slices.SortedFunc(maps.Keys(to.Logs), crdt.CompareSources) {
		if at, goal := to.Logs[log].Least, old.Logs[log].Greatest; at < goal && !mutant.On("global-switches-behind") {
			return fmt.Errorf("%s is at offset %d of %s, and %s was at %d", to.Label(), at, log, old.Label(), goal)
		}
	}
	return nil
}

// Stuck fails if the serving generation is a fold that is behind another, and has made no step since the command began. The other
// has dropped the rows of that stretch, so after a switch nobody sends them.
func (v View) Stuck(id crdt.GenerationID, began View) error {
	old, goal := v.serving(), max(began.generation(id).Closed, began.serving().Closed)
	if old.Job.Fold == nil || old.Folded >= goal || old.Folded > began.serving().Folded || mutant.On("stuck-fold-switches") {
		return nil
	}
	return fmt.Errorf("the fold of %s does not move: the time from %s to %s has no rows unless it goes on", old.Label(), timeText(old.Folded),
		timeText(max(v.generation(id).Closed, old.Closed)))
}
