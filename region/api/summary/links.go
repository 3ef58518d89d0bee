package summary

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// behindAfter is how many ms a region may trail another without a finding. Regions hear from each other five times a second.
const behindAfter = 5000

// AddLeader adds to a node's status what Topology knows of a shard that the node leads, and returns the shard's entry.
func AddLeader(to *reportv1.Status, sh *watershedv1.Shard) *reportv1.ShardStatus {
	out := &reportv1.ShardStatus{
		Shard: sh.GetShard(), Owner: sh.GetOwner(), Epoch: sh.GetEpoch(), Leads: true, Term: sh.GetTerm(), Voters: sh.GetVoters(),
	}
	to.Shards = append(to.Shards, out)
	for _, lag := range sh.GetLag() {
		link := &watershedv1.RegionLink{
			Peer: lag.GetRegion(), SilentMs: lag.GetSilentMs(), BehindMs: lag.GetLevelMs(), RecordsBehind: lag.GetRecordsBehind(),
			TablesBehind: lag.GetTablesBehind(), Traffic: lag.GetTraffic(),
		}
		if !lag.GetReachable() {
			link.ShardsDown = 1
		}
		out.Behind = out.Behind || linkState(link) != "up"
		if lag.GetUnproved() != "" {
			out.Unproved = append(out.Unproved, lag.GetRegion())
		}
		to.Links = addLink(to.Links, link)
	}
	return out
}

// addLink merges a link into the one with the same peer. It changes only links that it has made.
func addLink(list []*watershedv1.RegionLink, l *watershedv1.RegionLink) []*watershedv1.RegionLink {
	into, found := lists.Find(list, func(x *watershedv1.RegionLink) bool { return x.GetPeer() == l.GetPeer() })
	if !found {
		into = &watershedv1.RegionLink{Peer: l.GetPeer(), Traffic: &watershedv1.PeerTraffic{BacklogBytes: new(int64), CatchUpMs: new(int64)}}
		list = append(list, into)
	}
	if into.BehindMs < 0 || l.GetBehindMs() < 0 {
		into.BehindMs = -1
	} else {
		into.BehindMs = max(into.BehindMs, l.GetBehindMs())
	}
	into.SilentMs, into.RecordsBehind = max(into.SilentMs, l.GetSilentMs()), worstLag(into.RecordsBehind, l.GetRecordsBehind())
	into.Traffic = addTraffic(into.Traffic, l.GetTraffic())
	into.TablesBehind += l.GetTablesBehind()
	into.ShardsDown += l.GetShardsDown()
	into.BytesPerSecond += l.GetBytesPerSecond()
	return list
}

func linkState(l *watershedv1.RegionLink) string {
	switch {
	case l.GetShardsDown() > 0:
		return "down"
	case l.GetBehindMs() < 0 || l.GetBehindMs() > behindAfter:
		return "behind"
	}
	return "up"
}

// judgeLinks asks how far apart the regions are.
func (s *Summary) judgeLinks() {
	holders := s.holders()
	var farthest int64
	for _, r := range holders {
		var told []*watershedv1.RegionLink
		for _, n := range r.nodes {
			for _, l := range n.GetStatus().GetLinks() {
				told = addLink(told, l)
			}
		}
		r.mark(stateBehind, r.where(shardReport.GetBehind)...)
		for _, peer := range holders {
			if peer == r {
				continue
			}
			l := &watershedv1.RegionLink{Peer: peer.name, State: unknown, BehindMs: -1, RecordsBehind: -1}
			if i := slices.IndexFunc(told, func(x *watershedv1.RegionLink) bool { return x.GetPeer() == peer.name }); i >= 0 {
				l = told[i]
				l.State = linkState(l)
			}
			l.Region, farthest = r.name, max(farthest, l.GetBehindMs())
			s.links = append(s.links, l)
			s.judgeLink(l)
		}
		// Only leaders tell of links. A region that has told of none has its findings already.
		if untold := r.where(func(sh shardReport) bool { return !sh.GetLeads() }); len(untold) > 0 && len(told) > 0 {
			s.find(apart, "unknown", unknown, r.about(untold), "Region %s has not reported how far it is behind in %s", r.name, Shards(untold))
		}
	}
	s.calm[apart] = sentence("The regions are at most %s apart", span(farthest))
	if len(holders) < 2 {
		s.calm[apart] = "Only one region holds data."
	}
}

func (s *Summary) judgeLink(l *watershedv1.RegionLink) {
	about := &watershedv1.Subject{Region: l.GetRegion(), Peer: l.GetPeer()}
	lacks := ""
	if l.GetRecordsBehind() > 0 {
		lacks = fmt.Sprint(", and lacks at least ", count(l.GetRecordsBehind(), "record"))
	}
	switch {
	case l.GetState() == unknown:
		s.find(apart, "unknown", unknown, about, "Region %s has not reported how far it is behind %s", l.GetRegion(), l.GetPeer())
	case l.GetState() == "down":
		about.ShardCount = l.GetShardsDown()
		f := s.find(apart, "link", critical, about, "Region %s has not heard from %s for %s%s", l.GetRegion(), l.GetPeer(), span(l.GetSilentMs()), lacks)
		f.SinceMs = s.in.Now - l.GetSilentMs()
	case l.GetBehindMs() < 0:
		s.find(apart, "link", warning, about, "Region %s has yet to catch up with %s%s", l.GetRegion(), l.GetPeer(), lacks)
	case l.GetState() == "behind":
		f := s.find(apart, "link", warning, about, "Region %s is %s behind %s%s", l.GetRegion(), span(l.GetBehindMs()), l.GetPeer(), lacks)
		f.SinceMs = s.in.Now - l.GetBehindMs()
	}
}
