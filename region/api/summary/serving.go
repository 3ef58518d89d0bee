package summary

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// certificateNotice is how many ms before a certificate's end the overview warns, as the alert does.
const certificateNotice = 14 * 24 * 3600_000

// judgeServing asks whether every region serves, and would bear the next loss.
func (s *Summary) judgeServing() {
	for i, r := range s.regions {
		if r.silent() {
			s.judgeSilence(r)
			continue
		}
		s.judgeAdmission(r)
		s.judgeLeaders(r)
		s.judgeOwner(int32(i), r)
		for _, n := range r.nodes {
			s.judgeNode(r, n)
		}
	}
	if unowned := indexes(s.owners, -1); len(unowned) > 0 {
		s.find(serving, "owner", unknown, WithShards(&watershedv1.Subject{}, unowned), "No owner is known for %s", Shards(unowned))
	}
	s.calm[serving] = s.resilience()
}

func (s *Summary) judgeSilence(r *region) {
	level, owns := critical, ""
	if r.view.GetWitness() || r.view.GetStage() == "added" {
		level = warning
	}
	if r.view.GetOwned() > 0 {
		owns = ", which owns " + count(r.view.GetOwned(), "shard") + ","
	}
	s.find(serving, "region", level, r.about(nil), "Region %s%s %s", r.name, owns, r.view.GetNote()).Command = "watershed topology"
}

// judgeAdmission finds a running region that the others don't replicate from. Its stage alone does not prove that: a founder
// that was rebuilt without a checkpoint is "added" in its own files.
func (s *Summary) judgeAdmission(r *region) {
	if r.view.GetStage() != "added" {
		return
	}
	var ignoring []string
	for _, other := range s.holders() {
		if other != r && other.view.GetLed() > 0 && !other.replicatesFrom(r.name) {
			ignoring = append(ignoring, other.name)
		}
	}
	if len(ignoring) > 0 {
		s.find(serving, "admission", critical, r.about(nil), "Region %s is running but not admitted, so its records and writes are not counted in %s",
			r.name, and(ignoring)).Command = "watershed region add " + r.name
	}
}

func (s *Summary) judgeLeaders(r *region) {
	up := map[string]bool{}
	for _, n := range r.view.GetNodes() {
		up[n.GetId()] = n.GetUp()
	}
	if leaderless := r.where(func(sh shardReport) bool { return !sh.GetLeads() }); len(leaderless) > 0 {
		answering := lists.Count(r.view.GetNodes(), (*watershedv1.NodeOverview).GetUp)
		s.find(serving, "leader", critical, r.about(leaderless), "Region %s has no leader for %s, with %d of %s up",
			r.name, Shards(leaderless), answering, count(len(r.nodes), "node")).Command = "watershed topology"
	}
	fragile := r.where(func(sh shardReport) bool {
		voters := sh.GetVoters()
		left := lists.Count(voters, func(id string) bool { return up[id] })
		return left < len(voters) && left-1 <= len(voters)/2
	})
	if len(fragile) > 0 {
		r.mark(stateFragile, fragile...)
		s.find(serving, "majority", warning, r.about(fragile), "The loss of one more node would stop %s in %s", Shards(fragile), r.name)
	}
}

// judgeOwner looks at the shards that a region owns. What it says of others is out of date.
func (s *Summary) judgeOwner(index int32, r *region) {
	var unserved, exposed []uint32
	var lacking []string
	for _, id := range indexes(s.owners, index) {
		switch sh := r.shards[id]; {
		case sh.GetUnserved():
			unserved = append(unserved, id)
		case len(sh.GetLacking()) > 0:
			exposed, lacking = append(exposed, id), append(lacking, sh.GetLacking()...)
		}
	}
	if len(unserved) > 0 {
		level, effect := warning, "the catalog can't be changed there, and folds wait"
		if slices.ContainsFunc(r.nodes, func(n *reportv1.NodeReport) bool { return n.GetStatus().GetOwnedTables() }) {
			level, effect = critical, "owned tables are not served there"
		}
		s.find(serving, "owner", level, r.about(unserved), "Region %s owns %s without a lease, so %s", r.name, Shards(unserved), effect).Command = "watershed owner show"
	}
	if len(exposed) > 0 {
		slices.Sort(lacking)
		s.find(serving, "takeover", warning, r.about(exposed), "If %s were lost now, no region would take %s over by itself: that needs %s",
			r.name, Shards(exposed), and(slices.Compact(lacking))).Command = "watershed owner show"
	}
}

func (s *Summary) judgeNode(r *region, report *reportv1.NodeReport) {
	n := report.GetNode()
	find := func(kind, level, format string, args ...any) {
		about := &watershedv1.Subject{Region: r.name, Node: n.GetId()}
		s.find(serving, kind, level, about, "Node %s "+format, append([]any{n.GetId()}, args...)...)
	}
	switch {
	case !n.GetUp():
		find("node", warning, "%s", n.GetNote())
	case n.GetNote() != "":
		find("unknown", unknown, "%s", n.GetNote())
	case n.GetNotReady() != "":
		find("node", warning, "is not ready: %s", n.GetNotReady())
	}
	switch free, reserved := n.GetDiskFreeBytes(), n.GetDiskReservedBytes(); {
	case free < reserved:
		find("disk", critical, "takes no new writes: its disk has %s free, and needs %s", mebibytes(free), mebibytes(reserved))
	case free < 2*reserved:
		find("disk", warning, "has %s free on its disk, and takes no new writes below %s", mebibytes(free), mebibytes(reserved))
	}
	switch ends := n.GetCertificateEndsMs(); {
	case ends == 0:
	case ends <= s.in.Now:
		find("certificate", critical, "has a certificate that expired at %s", instant(ends))
	case ends-s.in.Now < certificateNotice:
		find("certificate", warning, "has a certificate that expires in %s", span(ends-s.in.Now))
	}
	if refusing := report.GetStatus().GetRefusing(); len(refusing) > 0 {
		find("limit", warning, "rejects requests, at its limit of %s", and(refusing))
	}
	if why := report.GetStatus().GetKafka(); len(why) > 0 {
		find("kafka", critical, "can't use its Kafka: %s", strings.Join(why, "; "))
	}
}

// resilience says which losses a deployment without a fault bears. One that was built not to bear a loss is still fine.
func (s *Summary) resilience() string {
	holders := s.holders()
	names := and(lists.Map(holders, func(r *region) string { return r.name }))
	serves := "All " + count(len(holders), "region") + " serve"
	if len(holders) == 1 {
		serves = "Region " + names + " serves"
	} else if len(holders) == 2 {
		serves = "Regions " + names + " serve"
	}
	thin := lists.Filter(holders, func(r *region) bool {
		growing := r.view.GetMoving() > 0 && len(r.where(func(sh shardReport) bool { return sh.GetLeads() && len(sh.GetVoters()) < 3 })) > 0
		return growing || cmp.Or(int(r.view.GetReplication()), len(r.nodes)) < 3
	})
	switch {
	case len(thin) > 0:
		names = and(lists.Map(thin, func(r *region) string { return r.name }))
		return sentence("%s. With fewer than 3 replicas of a shard, %s would not survive the loss of a node", serves, names)
	case len(holders) < 2:
		return sentence("%s, and would survive the loss of a node", serves)
	case len(s.regions) < 3:
		return sentence("%s, and would survive the loss of a node. Without a witness, the loss of a region needs an operator", serves)
	}
	return sentence("%s, and would survive the loss of a node or of a region", serves)
}

// holders lists the regions that hold data.
func (s *Summary) holders() []*region {
	return lists.Filter(s.regions, func(r *region) bool { return !r.view.GetWitness() })
}

// indexes lists where a value stands in a list.
func indexes(list []int32, value int32) (at []uint32) {
	for i, v := range list {
		if v == value {
			at = append(at, uint32(i))
		}
	}
	return at
}
