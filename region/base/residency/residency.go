// Package residency decides what a region's rules forbid a job: to read a topic that must stay, or to send its rows to a target elsewhere.
// It is pure. The same rules answer a job's author, stop a node's outlets, and judge a changed file before it is in force.
package residency

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
)

// Rules are what a node's file says about residency.
type Rules struct {
	region  crdt.RegionID
	topics  config.Residency
	targets map[string]string // the regions that targets name, by KIND:NAME
	secrets map[string]string // the same for the sinks that name a target's secret, and not the target
}

// OfConfig returns the rules of a node.
func OfConfig(c *config.Config) Rules {
	r := Rules{region: c.RegionID(), topics: c.Residency, targets: map[string]string{}, secrets: map[string]string{}}
	for kind, targets := range c.Targets {
		for _, t := range targets {
			at := t.Settings.Region()
			if at == "" {
				continue
			}
			r.targets[kind+":"+t.Name] = at
			// Of two targets with one secret, the one that is elsewhere counts.
			if dsn := t.LocatedDSN(); dsn != "" && (at != c.Region || r.secrets[kind+":"+dsn] == "") {
				r.secrets[kind+":"+dsn] = at
			}
		}
	}
	return r
}

// OfRegion returns the rules that a region has reported. One that can't be reached has none.
func OfRegion(reported *watershedv1.Region) Rules {
	r := Rules{
		region: crdt.RegionID(reported.GetName()), targets: map[string]string{},
		topics: config.Residency{Topics: reported.GetResidentTopics(), Except: reported.GetResidentExcept()},
	}
	for _, t := range reported.GetTargetRegions() {
		r.targets[t.GetTarget()] = t.GetRegion()
	}
	return r
}

// Report puts the rules into a region's report, which every caller may see. So it leaves out the names of secrets.
func (r Rules) Report(to *watershedv1.Region) {
	to.ResidentTopics, to.ResidentExcept = r.topics.Topics, r.topics.Except
	to.TargetRegions = lists.Map(lists.SortedKeys(r.targets), func(target string) *watershedv1.TargetRegion {
		return &watershedv1.TargetRegion{Target: target, Region: r.targets[target]}
	})
}

// regionOf returns where a target is, or "" if that is unknown.
func (r Rules) regionOf(target string) string { return cmp.Or(r.targets[target], r.secrets[target]) }

// Keeps reports whether a topic's records must stay in the region.
func (r Rules) Keeps(topic string) bool { return r.topics.Keeps(topic) }

// CheckTopics returns why the region must not read for a job.
func (r Rules) CheckTopics(p *plan.Plan) error { return p.CheckResidency(r.region, r.topics.Keeps) }

// CheckCapture returns why the region must not capture a target to some topics. Every region would get the rows, so the rules of each
// count. others has those that are known of the other regions, and regions names all. The region of the target must be among the known.
func (r Rules) CheckCapture(target string, topics []string, others []Rules, regions []string) error {
	all := append([]Rules{r}, others...)
	for _, of := range all {
		if topic, stays := lists.Find(topics, of.Keeps); stays {
			return fmt.Errorf("data residency: topic %s must stay in %s, but every region would get the rows of %s. "+
				"Add the topic to residency.except there, or delete the jobs that read it", topic, of.region, target)
		}
	}
	for _, of := range all {
		at := of.regionOf(target)
		if slices.Contains(regions, at) && !slices.ContainsFunc(all, func(known Rules) bool { return string(known.region) == at }) {
			return fmt.Errorf("data residency: the target %s is in %s, which has not said whether its data may leave. "+
				"Wait for that region, or remove `region` from the target in the nodes' files", target, at)
		}
	}
	return nil
}

// CheckSinks returns why the region must not send to one of some sinks of a job. For a global job it reads no topic that must stay, so
// the rows of such a job may go anywhere.
func (r Rules) CheckSinks(p *plan.Plan, to []sinks.Sink) error {
	topic, stays := r.keptTopic(p)
	if !stays {
		return nil
	}
	for _, sink := range to {
		target := sinks.TargetOf(sink)
		if at := r.regionOf(target); at != "" && at != string(r.region) {
			return fmt.Errorf("data residency: topic %s must stay in %s, but the target %s is in %s. Give the sink a target in %[2]s, or remove %[2]s from the job's regions",
				topic, r.region, target, at)
		}
	}
	return nil
}

// CheckLocated returns why a job may not begin to send to a target: its rows must stay, and it is not known where that is. The targets
// of the job that runs already, which may be nil, only have their Doubts.
func (r Rules) CheckLocated(p, running *plan.Plan) error {
	topic, stays := r.keptTopic(p)
	if !stays {
		return nil
	}
	for _, target := range p.Targets() {
		if r.regionOf(target) != "" {
			continue
		}
		if running != nil && slices.Contains(running.Targets(), target) {
			if _, stayed := r.keptTopic(running); stayed {
				continue
			}
		}
		return fmt.Errorf("data residency: topic %s must stay in %s, and it is not known where the target %s is. If it is in %[2]s, give it `region: %[2]s` "+
			"under targets in the files of that region's nodes", topic, r.region, target)
	}
	return nil
}

// keptTopic returns a topic that must stay, and that the region reads for a regional job.
func (r Rules) keptTopic(p *plan.Plan) (topic string, ok bool) {
	topic, ok = lists.Find(p.ReadTopics(), r.topics.Keeps)
	return topic, ok && p.Scope.Regional && p.Scope.RunsIn(r.region)
}

// Check returns why the region must not run all of a job.
func (r Rules) Check(p *plan.Plan) error {
	return cmp.Or(r.CheckTopics(p), r.CheckSinks(p, p.Emit.Sinks))
}

// Doubts returns the targets of a regional job that are not known to be in each region that runs it, and warnings that say why.
func Doubts(p *plan.Plan, regions []Rules) (targets, warnings []string) {
	running := lists.Filter(regions, func(r Rules) bool { return p.Scope.RunsIn(r.region) })
	for _, target := range p.Targets() {
		var unknown []string
		before := len(warnings)
		for _, r := range running {
			switch at := r.regionOf(target); at {
			case string(r.region):
			case "":
				unknown = append(unknown, string(r.region))
			default:
				warnings = append(warnings, fmt.Sprintf("its rows leave %s for the target %s, which is in %s%s", r.region, target, at, ifShared(running)))
			}
		}
		if unknown != nil {
			warnings = append(warnings, fmt.Sprintf("its rows may leave %s, since it is not known where the target %s is: set its region in the nodes' files%s",
				strings.Join(unknown, ", "), target, ifShared(running)))
		}
		if len(warnings) > before {
			targets = append(targets, target)
		}
	}
	return targets, warnings
}

func ifShared(running []Rules) string {
	if len(running) < 2 {
		return ""
	}
	return "; if regions share a table, a path or keys there, the rows of all but the first wait"
}
