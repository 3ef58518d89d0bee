package summary

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// note is the level of an obstacle that may be meant, such as the lack of a mirror.
	note = "note"
	// maxObstacles bounds those that are listed of a region.
	maxObstacles = 100
)

// Readiness says whether each region could take over now.
func (s *Summary) Readiness() *watershedv1.ReadinessResponse {
	return &watershedv1.ReadinessResponse{Regions: lists.Map(s.holders(), s.readiness)}
}

func (s *Summary) readiness(r *region) *watershedv1.RegionReadiness {
	all := slices.Concat(s.faults(r), s.obstacles(r))
	for _, n := range r.nodes {
		if id := n.GetNode().GetId(); n.GetTrial() == nil {
			all = append(all, &watershedv1.Obstacle{Check: "region", Level: unknown, Nodes: []string{id},
				Text: sentence("Node %s has run no readiness checks: it %s", id, cmp.Or(n.GetNode().GetNote(), "has only just started"))})
		}
	}
	slices.SortStableFunc(all, func(a, b *watershedv1.Obstacle) int {
		switch {
		case a.GetBlocksFlip() == b.GetBlocksFlip():
			return compareLevels(a.GetLevel(), b.GetLevel())
		case a.GetBlocksFlip():
			return -1
		}
		return 1
	})
	out := &watershedv1.RegionReadiness{Region: r.name, State: "ready", Owned: r.view.GetOwned(), Obstacles: first(all, maxObstacles)}
	out.Groups = first(groupsOf(r), maxGroups)
	switch {
	case len(all) == 0:
	case all[0].GetLevel() == warning:
		out.State = "unready"
	case all[0].GetLevel() == unknown:
		out.State = unknown
	}
	return out
}

// faults returns the findings that keep a region from taking over: it does not serve, is behind, or would not get the votes.
func (s *Summary) faults(r *region) (list []*watershedv1.Obstacle) {
	for _, f := range slices.Concat(s.findings[serving], s.findings[apart]) {
		own := f.GetAbout().GetRegion() == r.name
		hinders := own && f.GetLevel() == critical
		switch f.GetKind() {
		case "region":
			hinders = own
		case "link": // nobody can catch up with a region that is lost
			hinders = own && !s.isSilent(f.GetAbout().GetPeer())
		case "takeover":
			hinders = !own
		}
		if hinders {
			list = append(list, &watershedv1.Obstacle{Check: "region", Level: warning, Text: f.GetText()})
		}
	}
	return list
}

func (s *Summary) isSilent(name string) bool {
	i := s.indexOf(name)
	return i >= 0 && s.regions[i].silent()
}

// tried identifies what an obstacle is about, in any region.
type tried struct{ check, level, job, subject, text string }

func triedOf(o *watershedv1.Obstacle) tried {
	t := tried{check: o.GetCheck(), level: o.GetLevel(), job: o.GetJob(), subject: o.GetSubject()}
	if o.GetCheck() == "offsets" { // the groups of one topic may have different problems
		t.text = o.GetText()
	}
	return t
}

// obstacles merges what a region's nodes have met. One blocks a flip only if the flip would make things worse: an owner's node
// does not have it.
func (s *Summary) obstacles(r *region) (list []*watershedv1.Obstacle) {
	owners, failing := s.ownersBeside(r)
	merged := map[tried]*watershedv1.Obstacle{}
	for _, n := range r.nodes {
		for _, told := range n.GetTrial().GetObstacles() {
			key := triedOf(told)
			if merged[key] == nil {
				o := proto.CloneOf(told)
				o.Text = sentence("Region %s %s", r.name, told.GetText())
				o.BlocksFlip = false
				merged[key] = o
				list = append(list, o)
			}
			if told.GetBlocksFlip() && failing[key] < owners { // only the nodes with a job's shards may know
				merged[key].BlocksFlip = true
			}
			merged[key].Nodes = append(merged[key].Nodes, n.GetNode().GetId())
		}
	}
	return list
}

// ownersBeside counts the answering nodes of the other regions that own shards, and those of them that have met each obstacle.
func (s *Summary) ownersBeside(r *region) (nodes int, failing map[tried]int) {
	failing = map[tried]int{}
	for _, owner := range s.regions {
		for _, n := range owner.nodes {
			if owner == r || owner.view.GetOwned() == 0 || !n.GetNode().GetUp() {
				continue
			}
			nodes++
			for _, o := range n.GetTrial().GetObstacles() {
				failing[triedOf(o)]++
			}
		}
	}
	return nodes, failing
}

// judgeStandbys makes findings of the obstacles. What was never set up is only mentioned.
func (s *Summary) judgeStandbys() {
	absent := map[string][]string{} // regions, by check
	for _, r := range s.holders() {
		for _, o := range s.obstacles(r) {
			if o.GetLevel() == note {
				absent[o.GetCheck()] = append(absent[o.GetCheck()], r.name)
				continue
			}
			about := &watershedv1.Subject{Region: r.name, Job: o.GetJob()}
			s.find(serving, "standby", o.GetLevel(), about, "%s", o.GetText()).Command = "watershed region ready " + r.name
		}
		r.view.NoCheckpoints = slices.Contains(absent["checkpoints"], r.name)
	}
	if regions := slices.Compact(absent["mirror"]); len(regions) > 0 {
		s.calm[serving] += " " + sentence("Not every topic is mirrored to %s", and(regions))
	}
	if regions := absent["checkpoints"]; len(regions) > 0 {
		s.calm[serving] += " " + sentence("There is no backup of %s", and(regions))
	}
}
