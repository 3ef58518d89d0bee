package service

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// withNewSinks returns a running job's pins, and the newest of the kinds of sinks that it has not had yet.
func withNewSinks(live, newest []job.Pinned) []job.Pinned {
	return registry.Updated(live, lists.Filter(newest, func(p job.Pinned) bool { return strings.HasPrefix(p.Name, sinks.PinPrefix) }))
}

// withSharedSinks returns the pins of a replay. A sink that it shares with the serving generation keeps its version, since readers
// rely on what that writes.
func withSharedSinks(newest []job.Pinned, serving registry.Entry, replay *plan.Plan) []job.Pinned {
	before, err := job.Load(serving.Name, serving.File, serving.Pinned)
	if err != nil { // then it writes to no sink here
		return newest
	}
	pins := slices.Clone(newest)
	for _, sink := range replay.Emit.Sinks {
		if !before.Revises() && slices.ContainsFunc(before.Emit.Sinks, func(s sinks.Sink) bool { return s.Target() == sink.Target() }) {
			// Its revisions count a row's versions, so deletes must stay.
			pins = slices.DeleteFunc(pins, func(p job.Pinned) bool { return p.Name == plan.DeletesPin })
		}
		ofKind := func(p job.Pinned) bool { return p.Name == sinks.PinPrefix+sink.Kind() }
		if kept, ok := lists.Find(serving.Pinned, ofKind); ok && slices.Contains(before.Emit.Outlets(), sinks.OutletOf(sink)) {
			pins = append(slices.DeleteFunc(pins, ofKind), kept)
		}
	}
	return pins
}

// keepTopics is job.KeepTopics for the generation that serves under a plan's name, if there is one.
func (s *Server) keepTopics(name string, changed *plan.Plan) (*plan.Plan, error) {
	live, runs := s.o.Router.State(0).Registry().Serving(changed.Name)
	if !runs {
		return changed, nil
	}
	running, err := job.Load(live.Name, live.File, live.Pinned)
	if err != nil { // then it writes to no sink here
		return changed, nil
	}
	return job.KeepTopics(name, changed, running)
}
