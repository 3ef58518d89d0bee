package service

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/plan"
)

// unwritable returns which sinks of a job this node can't write to, and why. These are warnings, as for a missing topic: the
// rows wait until the node can.
func (s *Server) unwritable(j *plan.Plan) (warnings []string) {
	if s.o.Targets == nil || !j.Scope.RunsIn(s.o.RegionID()) {
		return nil
	}
	for i, sink := range j.Emit.Sinks {
		if err := s.o.Targets(sink); err != nil {
			warnings = append(warnings, fmt.Sprintf("node %s of region %s can't write to %s, so its rows will wait: %v",
				s.o.Node, s.o.Region, j.SourceMap().Sink(i), err))
		}
	}
	return warnings
}
