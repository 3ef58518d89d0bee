package summary

import (
	"bytes"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The letters of RegionOverview.states.
const (
	stateUnknown    = '?'
	stateLeaderless = 'L'
	stateDamaged    = 'D'
	stateFragile    = 'M'
	stateStalled    = 'S'
	stateBehind     = 'B'
	stateFlipping   = 'F'
	stateFine       = '.'

	worstStateFirst = "?LDMSBF."
)

// region is a region's report, arranged by shard.
type region struct {
	name   string
	nodes  []*reportv1.NodeReport
	shards []shardReport
	states []byte
	view   *watershedv1.RegionOverview
}

// shardReport is the best that a region has said of a shard: what its leader says, if one has answered.
type shardReport struct {
	*reportv1.ShardStatus // nil if nobody has said anything
}

func newRegion(report *reportv1.RegionReport, shards int) *region {
	about := report.GetRegion()
	r := &region{name: about.GetName(), nodes: report.GetNodes(), shards: make([]shardReport, shards)}
	r.view = &watershedv1.RegionOverview{
		Name: r.name, Witness: about.GetWitness(), Stage: about.GetStage(), Note: about.GetNote(), Replication: about.GetReplication(),
	}
	if r.silent() {
		r.nodes = nil
		return r
	}
	r.states, r.view.Leaders = bytes.Repeat([]byte{stateUnknown}, shards), slices.Repeat([]int32{-1}, shards)
	for i, n := range r.nodes {
		r.add(int32(i), n)
	}
	for id, leader := range r.view.Leaders {
		if leader >= 0 {
			r.states[id] = stateFine
			r.view.Led++
			r.view.Nodes[leader].Leads++
		}
	}
	return r
}

// add takes up a node's report. Of two nodes that claim to lead a shard, the one with the later term does.
func (r *region) add(index int32, n *reportv1.NodeReport) {
	view := &watershedv1.NodeOverview{}
	proto.Merge(view, n.GetNode())
	r.view.Nodes = append(r.view.Nodes, view)
	r.view.Moving += n.GetStatus().GetMoving()
	for _, id := range n.GetStatus().GetReplicas() {
		if int(id) < len(r.states) {
			r.states[id] = stateLeaderless
		}
	}
	for _, sh := range n.GetStatus().GetShards() {
		id := sh.GetShard()
		if int(id) >= len(r.shards) {
			continue
		}
		switch known := r.shards[id]; {
		case sh.GetLeads() && sh.GetTerm() >= known.GetTerm():
			r.shards[id], r.view.Leaders[id] = shardReport{sh}, index
		case !known.GetLeads() && sh.GetEpoch() >= known.GetEpoch():
			r.shards[id] = shardReport{sh}
		}
	}
}

func (r *region) silent() bool { return r.view.GetNote() != "" }

// replicatesFrom reports whether any leader of the region has a link to a peer, up or down.
func (r *region) replicatesFrom(peer string) bool {
	return slices.ContainsFunc(r.nodes, func(n *reportv1.NodeReport) bool {
		return slices.ContainsFunc(n.GetStatus().GetLinks(), func(l *watershedv1.RegionLink) bool { return l.GetPeer() == peer })
	})
}

// coordinatorFirst lists the full reports. The first is from the leader of shard 0, which knows most about sources, if that has answered.
func (r *region) coordinatorFirst() (list []*reportv1.NodeReport) {
	for i, n := range r.nodes {
		switch {
		case n.GetNode().GetNote() != "":
		case r.view.Leaders[0] == int32(i):
			list = slices.Insert(list, 0, n)
		default:
			list = append(list, n)
		}
	}
	return list
}

// where lists the shards that match.
func (r *region) where(match func(shardReport) bool) (list []uint32) {
	for id, sh := range r.shards {
		if match(sh) {
			list = append(list, uint32(id))
		}
	}
	return list
}

// mark gives shards a state, unless they have a worse one.
func (r *region) mark(state byte, shards ...uint32) {
	for _, id := range shards {
		if int(id) < len(r.states) && strings.IndexByte(worstStateFirst, state) < strings.IndexByte(worstStateFirst, r.states[id]) {
			r.states[id] = state
		}
	}
}

func (r *region) about(shards []uint32) *watershedv1.Subject {
	return WithShards(&watershedv1.Subject{Region: r.name}, shards)
}

func (s *Summary) indexOf(name string) int {
	return slices.IndexFunc(s.regions, func(r *region) bool { return r.name == name })
}

// findOwners takes each shard's owner from the region that knows the latest epoch. A region that knows an earlier one has yet to hear.
func (s *Summary) findOwners() {
	s.owners = make([]int32, s.in.Shards)
	for id := range s.owners {
		var latest shardReport
		for _, r := range s.regions {
			if sh := r.shards[id]; sh.GetOwner() != "" && (latest.GetOwner() == "" || sh.GetEpoch() > latest.GetEpoch()) {
				latest = sh
			}
		}
		owner := s.indexOf(latest.GetOwner())
		s.owners[id] = int32(owner)
		if owner >= 0 {
			s.regions[owner].view.Owned++
		}
		for _, r := range s.regions {
			if sh := r.shards[id]; sh.GetUnserved() || sh.GetOwner() != latest.GetOwner() {
				r.mark(stateFlipping, uint32(id))
			}
		}
	}
}
