// Package summary turns the reports of nodes into the answers of OverviewService. It judges the five questions, and merges events and
// figures. It is pure, and changes no report.
package summary

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// Worst is how many of each kind an overview lists.
	Worst = 20
	// MaxJobs bounds the jobs that a request may name.
	MaxJobs = 5 * Worst
	// MaxBytes bounds an overview.
	MaxBytes = 64 << 10
)

// Input is what one node has collected.
type Input struct {
	Deployment, Region, Node, Version string
	Shards                            int
	Now                               int64                    // Unix time in ms
	Regions                           []*reportv1.RegionReport // with status and events
	Logins                            Logins
}

// Summary is a judged Input, with everything that was found. It is immutable.
type Summary struct {
	in       Input
	regions  []*region
	owners   []int32
	links    []*watershedv1.RegionLink
	jobs     []*watershedv1.JobOverview
	tables   []*watershedv1.TableOverview
	events   []*watershedv1.Event
	unknown  []string
	findings map[string][]*watershedv1.Finding // by question, the worst first
	calm     map[string]string                 // by question: the sentence for when nothing is found
}

// New judges an Input.
func New(in Input) *Summary {
	s := &Summary{in: in, unknown: Unknown(in.Regions), findings: map[string][]*watershedv1.Finding{}, calm: map[string]string{}}
	s.regions = lists.Map(in.Regions, func(r *reportv1.RegionReport) *region { return newRegion(r, in.Shards) })
	s.findOwners()
	s.judgeServing()
	s.judgeStandbys()
	s.judgeLogins()
	s.judgeLinks()
	s.judgeDecisions()
	s.judgeJobs()
	s.judgeChanges()
	s.judgeGaps()
	s.sumTables()
	for _, list := range s.findings {
		slices.SortStableFunc(list, worseFinding)
	}
	s.rateJobs()
	for _, r := range s.regions {
		r.view.States = string(r.states)
		r.view.Level = levelOf(s.findings[serving], func(about *watershedv1.Subject) bool { return about.GetRegion() == r.name })
	}
	return s
}

// Overview returns an answer of at most MaxBytes. It describes the named jobs, or without names the worst. It shares messages with other
// answers, so nobody may change it.
func (s *Summary) Overview(jobs []string) *watershedv1.OverviewResponse {
	for _, most := range [...]int{Worst, 10, 5, 2} {
		if out := s.overview(jobs, most); proto.Size(out) <= MaxBytes {
			return out
		}
	}
	out := s.overview(jobs, 1)
	if proto.Size(out) > MaxBytes {
		s.leaveOutOthers(out)
	}
	return out
}

// overview returns an answer that lists at most so many of each kind.
func (s *Summary) overview(names []string, most int) *watershedv1.OverviewResponse {
	out := &watershedv1.OverviewResponse{
		Deployment: s.in.Deployment, Region: s.in.Region, Node: s.in.Node, Version: s.in.Version, TimeMs: s.in.Now,
		Answers: lists.Map(questions, func(q string) *watershedv1.Answer { return s.answer(q, most) }),
		Regions: lists.Map(s.regions, func(r *region) *watershedv1.RegionOverview { return r.view }),
		Links:   s.links, Shards: uint32(s.in.Shards), Owners: s.owners,
		Jobs: first(s.jobs, most), JobCount: uint32(len(s.jobs)),
		Tables: first(s.tables, most), TableCount: uint32(len(s.tables)),
		Events: first(s.events, most), Unknown: first(s.unknown, most), Groups: first(groupsOf(s.regions...), most),
	}
	for _, j := range s.jobs {
		if slices.Contains([]string{"replaying", "replaced", "retired"}, j.GetState()) {
			out.OtherGenerations++
		}
	}
	if len(names) > 0 {
		named := lists.Filter(s.jobs, func(j *watershedv1.JobOverview) bool { return slices.Contains(names, j.GetName()) })
		out.Jobs = first(named, most*MaxJobs/Worst)
	}
	if most < Worst {
		out.Jobs = lists.Map(out.Jobs, func(j *watershedv1.JobOverview) *watershedv1.JobOverview {
			j = proto.CloneOf(j)
			j.Waiting = first(j.Waiting, most)
			return j
		})
	}
	return out
}

// leaveOutOthers is for a deployment whose nodes, shards and links alone are too many for one answer. It keeps the answering region's.
func (s *Summary) leaveOutOthers(out *watershedv1.OverviewResponse) {
	out.Links = lists.Filter(out.Links, func(l *watershedv1.RegionLink) bool { return l.GetRegion() == s.in.Region })
	out.Regions = lists.Map(out.Regions, func(r *watershedv1.RegionOverview) *watershedv1.RegionOverview {
		r = proto.CloneOf(r)
		for _, n := range r.GetNodes() {
			n.Limits, n.NotReady, n.Note = nil, clipTo(n.GetNotReady(), 40), clipTo(n.GetNote(), 40)
		}
		if r.GetName() != s.in.Region {
			r.Nodes, r.States, r.Leaders, r.Note = nil, "", nil, clipTo(r.GetNote(), 40)
		}
		return r
	})
	out.Unknown = append(out.Unknown, "The nodes, shards and links of other regions are too many for one answer: ask a node there.")
}

// Unknown returns a sentence for each region and node whose report is missing or incomplete, regions first.
func Unknown(regions []*reportv1.RegionReport) []string {
	var ofRegions, ofNodes []string
	for _, r := range regions {
		if about := r.GetRegion(); about.GetNote() != "" {
			ofRegions = append(ofRegions, sentence("Region %s %s", about.GetName(), about.GetNote()))
		}
		for _, report := range r.GetNodes() {
			if n := report.GetNode(); n.GetNote() != "" {
				ofNodes = append(ofNodes, sentence("Node %s of %s %s", n.GetId(), r.GetRegion().GetName(), n.GetNote()))
			}
		}
	}
	return append(ofRegions, ofNodes...)
}

// judgeGaps keeps a question from being called fine while those who would know have not said.
func (s *Summary) judgeGaps() {
	for _, r := range s.regions {
		if r.view.GetWitness() {
			continue
		}
		untold := r.where(func(sh shardReport) bool { return !sh.GetLeads() })
		if len(untold) == 0 {
			continue
		}
		of := fmt.Sprintf("%s in %s", Shards(untold), r.name)
		if r.silent() {
			of = "region " + r.name
		}
		s.find(late, "unknown", unknown, r.about(untold), "Results may be delayed: no status is available for %s", of)
		s.find(decisions, "unknown", unknown, r.about(untold), "A decision may be needed: no status is available for %s", of)
	}
}

func (s *Summary) sumTables() {
	rates := map[string]float64{}
	for _, r := range s.regions {
		for _, n := range r.nodes {
			for _, t := range n.GetStatus().GetTables() {
				rates[t.GetName()] += t.GetWritesPerSecond()
				r.view.WritesPerSecond += t.GetWritesPerSecond()
			}
		}
	}
	for name, rate := range rates {
		s.tables = append(s.tables, &watershedv1.TableOverview{Name: name, WritesPerSecond: rate})
	}
	slices.SortFunc(s.tables, func(a, b *watershedv1.TableOverview) int {
		return cmp.Or(cmp.Compare(b.GetWritesPerSecond(), a.GetWritesPerSecond()), cmp.Compare(a.GetName(), b.GetName()))
	})
}

// first returns the first n elements, or all if there are fewer. Appending to them leaves the list as it is.
func first[E any](list []E, n int) []E { return slices.Clip(list[:min(len(list), n)]) }
