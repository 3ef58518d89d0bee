package service

import (
	"cmp"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	keytable "github.com/watershed-db/watershed/keyspace/table"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// fullestLimits is how many limits a node's report lists.
const fullestLimits = 5

// look returns the node's status, and records what has changed since the last look. It asks no other node, and waits for no leader.
func (r *Reporter) look() *reportv1.NodeReport {
	now, rates, limits := time.Now().UnixMilli(), r.rates.Load(), r.o.Bounds.Uses()
	first := r.o.Router.Replica(0)
	table, _, _ := r.o.Reassigner.Table() // the node is not ready without one, and says why
	out := &reportv1.Status{OwnedTables: hasOwnedTables(first.State().Catalog())}
	jobs := r.lookAtJobs(first, now, rates)
	observation := history.Observation{Shards: map[uint32]history.Shard{}}
	for _, here := range r.o.Router.Local().All() {
		observation.Shards[uint32(here.Shard())] = r.lookAtShard(here, table, out, jobs)
	}
	out.Jobs = jobs.list(r.o.Stalls.All())
	for _, l := range out.Links {
		l.BytesPerSecond = rates.Of(summary.PeerBytes, l.GetPeer())
	}
	for _, e := range first.State().Catalog().Tables() {
		out.Tables = append(out.Tables, &watershedv1.TableOverview{Name: e.Name, WritesPerSecond: rates.Of(summary.Writes, e.Name)})
	}
	for _, l := range limits {
		if rates.Of(summary.Refusals, l.Name) > 0 {
			out.Refusing = append(out.Refusing, l.Name)
		}
	}
	if r.o.Gauges.Kafka != nil {
		out.Kafka = lists.Map(r.o.Gauges.Kafka(), summary.Clip)
	}
	out.Damaged = r.damaged()
	for _, d := range out.Damaged {
		d.File, d.What = "", summary.Clip(d.What)
	}
	if r.seen.Catalog != nil || r.hasReplayed(first) {
		observation.Catalog = r.observeCatalog(first.State())
	}
	for _, c := range history.Changes(r.o.Region, r.o.Node, r.seen, observation) {
		r.events.Add(now, c)
	}
	r.seen = observation
	return &reportv1.NodeReport{Node: r.lookAtNode(out, limits, rates), Status: out}
}

// name returns what every report says of the node.
func (r *Reporter) name() *watershedv1.NodeOverview {
	return &watershedv1.NodeOverview{Id: r.o.Node, Up: true}
}

func (r *Reporter) lookAtNode(status *reportv1.Status, limits []limit.Use, rates *history.Rates) *watershedv1.NodeOverview {
	n := r.name()
	n.Version, n.Format, n.StartedMs, n.NotReady = r.o.Version, shard.Format, r.started.UnixMilli(), summary.Clip(r.NotReady())
	n.Replicas, n.Damaged = uint32(len(status.GetReplicas())), uint32(len(status.GetDamaged()))
	n.DiskFreeBytes, n.DiskReservedBytes, _ = r.o.Gauges.Disk.State()
	n.MemoryBytes, n.Cores, n.TlsMode = heldMemory(), rates.Of(summary.Cores, ""), string(r.o.Guard.Mode())
	if id := r.o.Guard.Identity(); id != nil {
		cert, ca := id.Ends()
		n.CertificateEndsMs = min(cert.UnixMilli(), ca.UnixMilli())
	}
	slices.SortStableFunc(limits, func(a, b limit.Use) int { return cmp.Compare(b.Ratio(), a.Ratio()) })
	for _, l := range limits[:min(len(limits), fullestLimits)] {
		n.Limits = append(n.Limits, &watershedv1.LimitUse{Name: l.Name, Used: l.Used, Limit: l.Most, Refused: l.Refused})
	}
	return n
}

// heldMemory returns the bytes that the runtime has from the system and has not given back.
func heldMemory() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}

// lookAtShard adds a replica to a status and to the jobs. table may be nil.
func (r *Reporter) lookAtShard(here *replica.Replica, table *placement.Table, to *reportv1.Status, jobs *jobLook) history.Shard {
	id, st := here.Shard(), here.State()
	region, epoch := st.Owner()
	to.Replicas = append(to.Replicas, uint32(id))
	if !here.IsLeader() {
		if here.Leader().ID == "" {
			to.Shards = append(to.Shards, &reportv1.ShardStatus{Shard: uint32(id), Owner: string(region), Epoch: uint64(epoch)})
		}
		return history.Shard{Owner: string(region)}
	}
	out := summary.AddLeader(to, r.describeShard(here))
	if table != nil && !table.Placed(int(id), out.Voters) {
		to.Moving++
	}
	if owned := r.o.Owners.Shard(id); owned != nil {
		v := owned.View()
		out.Unserved, out.Lacking = !v.Serves && (v.Owner == r.o.RegionID() || v.Phase == election.Claiming), lists.Strings(v.Lacking)
		out.Conflicts = r.conflictsOf(here, owned)
	}
	jobs.addShard(st, uint32(id), r.o.Gauges.Waits(id), here.LeftOutRows())
	return history.Shard{Leads: true, Term: out.Term, Owner: string(region)}
}

// conflictCount is the number of a shard's unsettled conflicts, as it was last read.
type conflictCount struct {
	owned   *owner.Shard
	changed <-chan struct{} // closed when it may be out of date
	count   uint64
}

// conflictsOf returns the number of a shard's unsettled conflicts. It reads the store only after a command that can have changed it.
func (r *Reporter) conflictsOf(here *replica.Replica, owned *owner.Shard) uint64 {
	if known := r.conflicts[here.Shard()]; known.owned == owned && !clock.Closed(known.changed) {
		return known.count
	}
	changed := here.Reconfigured()
	sizes, err := owned.Sizes()
	if err != nil { // the replica is damaged, which the status says
		return 0
	}
	r.conflicts[here.Shard()] = conflictCount{owned, changed, uint64(sizes.Conflicts)}
	return uint64(sizes.Conflicts)
}

func hasOwnedTables(r *catalog.Catalog) bool {
	return slices.ContainsFunc(r.Tables(), func(e catalog.Entry) bool { return e.Table.Type == keytable.Owned })
}

// hasReplayed reports whether a replica has applied what was committed before the node started. Otherwise old changes would become new
// events. Raft's own entries never reach the machine, so a replica has also replayed its log if it stands still between two looks.
func (r *Reporter) hasReplayed(first *replica.Replica) bool {
	if !first.Ready() {
		return false
	}
	s := first.Status()
	r.replayTo = cmp.Or(r.replayTo, s.LeaderCommit)
	still := s.Applied == r.replayed
	r.replayed = s.Applied
	return s.Applied >= r.replayTo || still
}

// observeCatalog returns what a state of shard 0 says, and which nodes are silent.
func (r *Reporter) observeCatalog(first *shard.State) *history.Catalog {
	out := &history.Catalog{
		Jobs: map[string]history.Job{}, Tables: map[string]string{}, Nodes: map[string]string{}, Dead: map[string]bool{}, Apart: map[string]bool{},
		Blank: first.Catalog().Position() == 0, Copied: !first.Owns(),
	}
	for _, ref := range lifecycle.RefsOf(first.Catalog(), true) {
		out.Jobs[ref.Name()] = history.Job{
			Pipe: ref.IsPipe(), State: lifecycle.StateOf(ref.Lineage, ref.Generation), Generation: ref.Generation.Label(), Position: ref.Entry.Position,
		}
	}
	for _, e := range first.Catalog().Tables() {
		id := e.TableID()
		out.Tables[e.Name] = string(id[:])
	}
	nodes, _ := r.nodes()
	for _, n := range nodes {
		out.Nodes[n.GetId()], out.Dead[n.GetId()] = cmp.Or(n.GetState(), string(placement.Active)), r.o.Gauges.Dead(n.GetId())
	}
	for _, region := range first.Unreachable {
		out.Apart[string(region)] = true
	}
	return out
}
