package summary

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// judgeDecisions asks whether anything waits for a decision. judgeJobs adds stopped sources and held rows.
func (s *Summary) judgeDecisions() {
	s.calm[decisions] = "Nothing waits for a decision."
	for _, r := range s.regions {
		s.judgeOutage(r)
		s.judgeLedger(r)
		s.judgeReplicas(r)
		for _, peer := range s.regions {
			unproved := r.where(func(sh shardReport) bool { return slices.Contains(sh.GetUnproved(), peer.name) })
			if len(unproved) == 0 {
				continue
			}
			about := WithShards(&watershedv1.Subject{Region: r.name, Peer: peer.name}, unproved)
			s.find(decisions, "resync", warning, about, "Region %s does not take the state of %s in %s: nothing proves that both have read the same records",
				r.name, peer.name, Shards(unproved)).Command = "watershed region resync " + r.name
		}
	}
}

// judgeOutage names the choices while a region with data is lost.
func (s *Summary) judgeOutage(r *region) {
	missed := slices.ContainsFunc(s.regions, func(other *region) bool { return s.isDown(other.name, r.name) })
	if !r.silent() || !missed {
		s.judgeAwaited(r)
		return
	}
	s.find(decisions, "outage", warning, r.about(nil), "Region %s is away, and jobs that wait for it send no new windows. Wait for it, go on "+
		"with partial rows (in every outage: watershed job defaults), restore it from a checkpoint, "+
		"or give it up with watershed region remove %[1]s --force", r.name,
	).Command = "watershed region away " + r.name
	if r.view.GetOwned() > 0 {
		s.find(decisions, "outage", critical, r.about(nil), "No region has taken over %s from %s", count(r.view.GetOwned(), "shard"),
			r.name).Command = "watershed owner force --all --to REGION"
	}
}

// judgeAwaited finds the jobs whose sinks wait, in any region, for sources of a region that can't be read.
func (s *Summary) judgeAwaited(down *region) {
	var jobs []string
	for _, r := range s.regions {
		for _, n := range r.nodes {
			for _, j := range n.GetStatus().GetJobs() {
				if name := j.GetJob().GetName(); slices.Contains(j.GetAwaited(), down.name) && !slices.Contains(jobs, name) {
					jobs = append(jobs, name)
				}
			}
		}
	}
	if len(jobs) == 0 {
		return
	}
	whose := slices.Min(jobs)
	if len(jobs) > 1 {
		whose += " and " + count(len(jobs)-1, "other job")
	}
	f := s.find(decisions, "outage", warning, &watershedv1.Subject{Region: down.name},
		"The sinks of %s get no new windows while sources of %s can't be read. Declare it away to send partial ones, "+
			"or choose that for every outage with watershed job defaults or emit.unreachable", whose, down.name)
	f.Command = "watershed region away " + down.name
}

func (s *Summary) judgeLedger(r *region) {
	var lost uint64
	for _, sh := range r.shards {
		lost += sh.GetConflicts()
	}
	if lost > 0 {
		shards := r.where(func(sh shardReport) bool { return sh.GetConflicts() > 0 })
		s.find(decisions, "conflict", critical, r.about(shards), "The conflict ledger of %s holds %s, to be replayed or discarded",
			r.name, count(lost, "lost write")).Command = "watershed conflicts list"
	}
}

func (s *Summary) judgeReplicas(r *region) {
	for _, n := range r.nodes {
		damaged, id := n.GetStatus().GetDamaged(), n.GetNode().GetId()
		if len(damaged) == 0 {
			continue
		}
		shards := lists.Map(damaged, (*watershedv1.Damage).GetShard)
		r.mark(stateDamaged, shards...)
		f := s.find(decisions, "replica", warning, WithShards(&watershedv1.Subject{Region: r.name, Node: id}, shards),
			"Node %s has a damaged replica of %s%s", id, Shards(shards), because(damaged[0].GetWhat()))
		f.SinceMs, f.Command = slices.Min(lists.Map(damaged, (*watershedv1.Damage).GetTimeMs)), "watershed shard rebuild --node "+id
	}
}
