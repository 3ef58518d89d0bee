package lifecycle

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// asStored loads a checked file as its generation will have it. A change in place keeps the plan.Stored of the running job.
func (c Call) asStored(name string, j *plan.Plan) (*plan.Plan, error) {
	live, runs := c.o.Router.State(0).Catalog().Serving(j.Name)
	if runs && !c.ForReplay {
		changed, err := job.Load(name, j.File, live.Pinned)
		if err != nil {
			return nil, needsReplay{fmt.Errorf("%s: the job keeps the state and the defaults that it began with (%s has the present ones), "+
				"and with those the job file is invalid:\n%w", name, c.anew(), err)}
		}
		return changed, nil
	}

	var stored plan.Stored
	if serving, err := job.Load(live.Name, live.File, live.Pinned); runs && err == nil {
		stored = ofSharedSinks(serving, j)
	}
	stored.UniqueRows = c.o.Coordinator.WantsUniqueRows(j, c.before...)
	return job.Begin(name, j.File, stored)
}

// ofSharedSinks returns what a replay keeps for the sake of the sinks that it shares with the serving generation, since readers rely
// on what that writes.
func ofSharedSinks(serving, replay *plan.Plan) (kept plan.Stored) {
	for _, sink := range replay.Emit.Sinks {
		before, shared := lists.Find(serving.Emit.Sinks, func(s sinks.Sink) bool { return s.Kind() == sink.Kind() && s.Target() == sink.Target() })
		if !shared {
			continue
		}
		kept.KeepsDeletes = !serving.Revises() // its revisions count a row's versions
		kept.RowInNames = kept.RowInNames || sinks.HasRowInNames(before)
		kept.HashedKeys = kept.HashedKeys || sinks.HasHashedKeys(before)
	}
	return kept
}

// keepTopics is job.KeepTopics for the generation that serves under a plan's name, if there is one.
func (m *Manager) keepTopics(name string, changed *plan.Plan) (*plan.Plan, error) {
	live, runs := m.o.Router.State(0).Catalog().Serving(changed.Name)
	if !runs {
		return changed, nil
	}
	running, err := job.Load(live.Name, live.File, live.Pinned)
	if err != nil { // then it writes to no sink here
		return changed, nil
	}
	return job.KeepTopics(name, changed, running)
}
