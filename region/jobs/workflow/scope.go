package workflow

import (
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/config"
)

// onlyIn names the regional jobs whose state would be lost with a region.
func (w *Runner) onlyIn(region crdt.RegionID) (lines []string) {
	for _, g := range w.Router.State(0).Generations() {
		if g.Regional() && g.Plan.Needs().Shards && g.Plan.Scope.RunsIn(region) {
			lines = append(lines, fmt.Sprintf("its part of the regional job %s, which no other region has: take %s out of the job's regions", g.Plan.Name, region))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// checkOwnWord refuses a seal without the log's own region if a regional job reads the log. The seal could not say where that job stands,
// so the region would discard a state that nobody can give back. A region that is being removed is not among the voters.
func (w *Runner) checkOwnWord(log crdt.Source, voters, heard []config.Region) error {
	own := func(r config.Region) bool { return r.Name == string(log.Region) }
	if !slices.ContainsFunc(voters, own) || slices.ContainsFunc(heard, own) {
		return nil
	}
	for _, g := range w.Router.State(0).Generations() {
		reads := slices.Contains(g.Plan.ReadTopics(), log.Topic) || (log.Topic == plan.ClockTopic && g.Plan.ReadsClock())
		if g.Regional() && g.Plan.Scope.RunsIn(log.Region) && reads {
			return status.Errorf(codes.FailedPrecondition, "can't seal partition %[3]s (mark it as ended): region %[1]s does not respond, and only region %[1]s knows how far %[2]s has read it. Try again when it responds, or delete the %[4]s",
				log.Region, g.Plan.Name, nameOf(log), g.Plan.Kind())
		}
	}
	return nil
}
