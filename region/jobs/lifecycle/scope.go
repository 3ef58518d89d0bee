package lifecycle

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/residency"
)

// Running returns those of some regions that run a job.
func Running(j *plan.Plan, regions []string) []string {
	return lists.Filter(regions, func(name string) bool { return j.Scope.RunsIn(crdt.RegionID(name)) })
}

// checkScope returns why a job can't run where its file says.
func (c Call) checkScope(j *plan.Plan, regions []*watershedv1.Region) error {
	holders := lists.Map(c.o.Workflows.Holders(), func(r config.Region) string { return r.Name })
	for _, region := range j.Scope.Regions {
		if !slices.Contains(holders, string(region)) {
			return fmt.Errorf("the job's regions include %s, which is not a region that stores data; expected some of %s", region, strings.Join(holders, ", "))
		}
	}
	for _, r := range regions { // one that has not answered refuses to read, later
		if err := residency.OfRegion(r).CheckTopics(j); err != nil && !r.GetWitness() {
			return err
		}
	}
	live, others := c.neighbours(j.Name)
	for _, other := range others {
		if err := errors.Join(checkEnvelope(j, other), checkEnvelope(other, j)); err != nil {
			return err
		}
	}
	return c.checkMove(live, j)
}

// checkTargets refuses a regional job that would send what must stay to a target that is not known to be in its region, and warns of
// other such targets. It also says what crosses regions. A region that has not answered refuses to send, later. live may be nil.
func (c Call) checkTargets(live, j *plan.Plan, regions []*watershedv1.Region) (crossing, warnings []string, err error) {
	if !j.Scope.Regional || j.Targets() == nil {
		return j.Crossing(), nil, nil
	}
	var all []residency.Rules
	for _, r := range regions {
		rules := residency.OfRegion(r)
		if r.GetName() == c.o.Region {
			rules = c.o.Rules()
		}
		if r.GetWitness() {
			continue
		}
		if err := cmp.Or(rules.CheckSinks(j, j.Emit.Sinks), rules.CheckLocated(j, live)); err != nil {
			return nil, nil, err
		}
		all = append(all, rules)
	}
	targets, warnings := residency.Doubts(j, all)
	return j.RegionalCrossing(targets), warnings, nil
}

// checkMove refuses a file after which the generations of a job would run in different places. live may be nil.
func (c Call) checkMove(live, j *plan.Plan) error {
	l, _ := c.o.Router.State(0).Catalog().Lineage(j.Name)
	switch {
	case live == nil:
	case live.Scope.Regional != j.Scope.Regional:
		return fmt.Errorf("%s %s is running with a different scope, and the scope can't be changed: delete it first, or apply the file under another name. Either way it starts without its state", j.Kind(), j.Name)
	case slices.Equal(live.Scope.Regions, j.Scope.Regions):
	case c.ForReplay:
		return fmt.Errorf("a replay runs in the same regions as its job, %s: change the regions in a separate step, with watershed job apply", live.Scope.Where())
	case l.Copying() || c.o.Router.State(0).Catalog().CheckUnread(j.Name, l.Generations) != nil:
		return fmt.Errorf("the regions of job %s can't change while it copies the state of a view, or a view copies its own: try again later", j.Name)
	case len(l.Generations) > 1:
		return fmt.Errorf("the regions of job %s can change only while it has one version: first delete its other versions, which `watershed job show %[1]s` lists", j.Name)
	}
	return nil
}

// checkEnvelope fails if a job would mistake another's rows: those of two regions for one, or one that two regions have sent for two.
func checkEnvelope(reader, writer *plan.Plan) error {
	for _, in := range reader.Sources() {
		written := slices.Contains(writer.Emit.Topics(), in.Topic) || slices.Contains(writer.Emit.Topics(), in.CopyOf)
		if !written || in.Envelope != plan.JobRows || reader.Scope.Regional || in.RegionalRows == writer.Scope.Regional {
			continue
		}
		if in.RegionalRows {
			return fmt.Errorf("job %s would count the rows of the global job %s more than once, since several regions can emit the same row. In the file of job %[1]s, set `%[3]s` on the source for topic %[4]s",
				reader.Name, writer.Name, in.SourceMap.Say("envelope: rows"), in.Topic)
		}
		return fmt.Errorf("job %s reads the rows of job %s, which computes separate rows in each region. To keep one region's rows from overwriting another's, set `%s` on the source for topic %s",
			reader.Name, writer.Name, in.SourceMap.Say("envelope: regional-rows"), in.Topic)
	}
	return nil
}

// scopeWarnings tells of state that a change of regions leaves behind, and of topics that are read in both scopes.
func (c Call) scopeWarnings(j *plan.Plan) (warnings []string) {
	live, others := c.neighbours(j.Name)
	if live != nil && !j.Scope.Covers(live.Scope) {
		warnings = append(warnings, "a region that no longer runs it keeps its state there, unread, until it is deleted")
	}
	for _, other := range others {
		home, global := j, other
		if other.Scope.Regional {
			home, global = other, j
		}
		topic, both := lists.Find(home.ReadTopics(), func(topic string) bool { return slices.Contains(global.ReadTopics(), topic) })
		if both && home.Scope.Regional && !global.Scope.Regional && len(warnings) < maxNeighbourWarnings {
			warnings = append(warnings, fmt.Sprintf("%s keeps topic %s in its region, but the global %s reads it too, so data of it does leave; "+
				"residency.topics in the nodes' files forbids that", home.Name, topic, global.Name))
		}
	}
	return slices.Compact(warnings)
}

// scopeLines returns what a file says to have a scope.
func scopeLines(scope plan.Scope) string {
	switch {
	case !scope.Regional:
		return ""
	case len(scope.Regions) == 0:
		return "scope: region\n"
	}
	return "scope: region\nregions: ['" + strings.Join(lists.Strings(scope.Regions), "', '") + "']\n"
}
