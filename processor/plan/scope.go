package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Scope says where a job's state is kept. The zero Scope is global: every region has the state of all.
type Scope struct {
	// Regional says that each region computes the job from its own log, and gives nothing of it to another.
	Regional bool
	// Regions are those that run a regional job, sorted. None stands for all.
	Regions []crdt.RegionID
}

// RunsIn reports whether a region reads its log for the job.
func (s Scope) RunsIn(region crdt.RegionID) bool {
	return len(s.Regions) == 0 || slices.Contains(s.Regions, region)
}

// Covers reports whether the job runs wherever another one does.
func (s Scope) Covers(other Scope) bool {
	return len(s.Regions) == 0 || (len(other.Regions) > 0 && lists.All(other.Regions, s.RunsIn))
}

// meets reports whether some region may run both jobs.
func (s Scope) meets(other Scope) bool {
	return len(other.Regions) == 0 || slices.ContainsFunc(other.Regions, s.RunsIn)
}

// Widened returns the scope with the regions of another one too.
func (s Scope) Widened(other Scope) Scope {
	if len(s.Regions) == 0 || len(other.Regions) == 0 {
		return Scope{Regional: s.Regional}
	}
	s.Regions = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Regions, other.Regions))))
	return s
}

// Where names the regions that run the job.
func (s Scope) Where() string {
	if len(s.Regions) == 0 {
		return "every region"
	}
	return strings.Join(lists.Strings(s.Regions), ", ")
}

// describe leaves the regions out of the meaning, since no region's rows depend on where else the job runs.
func (s Scope) describe(d *description) {
	if s.Regional {
		d.meaning("scope", "region")
		d.inPlace("regions", "%q", s.Regions)
	}
}

// SendsBeside reports whether other regions send the rows of an outlet at the same time, perhaps to the same target.
func (p *Plan) SendsBeside(outlet string) bool {
	return p.Emit.FromEveryRegion(outlet) && !p.Scope.Regional
}

// CheckResidency returns why a region must not read for the job, given which of its topics have to stay there. stays may be nil.
func (p *Plan) CheckResidency(region crdt.RegionID, stays func(topic string) bool) error {
	if stays == nil || !p.Scope.RunsIn(region) {
		return nil
	}
	topic, reads := lists.Find(p.ReadTopics(), stays)
	if !reads {
		return nil
	}
	if !p.Scope.Regional {
		return fmt.Errorf("topic %s must stay in region %s, according to that region's `residency` setting. To read it, give the job %s, so that the job's state stays in the region too",
			topic, region, p.SourceMap().Either("scope: region", "scope = 'region'"))
	}
	// These get whole records, or their keys and headers.
	for _, out := range p.Topics(Records, SetAside) {
		if !stays(out) {
			return fmt.Errorf("topic %s must stay in region %s, but the job would copy that topic's records to topic %s: add %[3]s to residency.topics in region %[2]s", topic, region, out)
		}
	}
	return nil
}

// ReadTopics lists the topics that the job reads, and those of which it reads copies.
func (p *Plan) ReadTopics() (topics []string) {
	for _, in := range p.UserSources() {
		if in.CopyOf != "" {
			topics = append(topics, in.CopyOf)
		}
		topics = append(topics, in.Topic)
	}
	return topics
}
