package metrics

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/compression"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/peer"
)

var (
	peerHeard = gauge("watershed_peer_heard_timestamp_seconds",
		"When the region was last heard, by the one of the shards that this node leads that has waited longest.", "peer")
	peerBehind = gauge("watershed_peer_lag_records",
		"Records that the region has taken and this one has not, on the one of the shards that this node leads that lacks most.", "peer")
	peerTables = gauge("watershed_peer_lag_table_entries",
		"Entries of tables' histories that the region has and shards that this node leads have not.", "peer")
	peerBacklog    = gauge("watershed_peer_backlog_bytes", "Bytes that the shards that this node leads have yet to fetch from the region; absent if unknown.", "peer")
	peerCatchUp    = gauge("watershed_peer_catch_up_seconds", "Estimated time to fetch the backlog; absent if unknown, or if it is not shrinking.", "peer")
	peerJobBacklog = gauge("watershed_peer_job_backlog_bytes", "A job's part of the backlog; absent if unknown.", "peer", "job_name")
	peerJobBytes   = counter("watershed_peer_job_bytes_total", "Bytes of a job's commands and state taken from the region, before compression.", "peer", "job_name")
	peerApart      = gauge("watershed_peer_unreachable_shards", "Shards that this node leads and for which the region counts as unreachable.", "peer")
	peerKnown      = gauge("watershed_peer_known_addresses", "Addresses at which the region's nodes are dialed.", "peer")

	peerDown        = gauge("watershed_peer_down", "1 while `partial: auto` finds the region down.", "peer")
	peerAlarms      = counter("watershed_peer_alarms_total", "Times that `partial: auto` has found the region down.", "peer")
	peerFalseAlarms = counter("watershed_peer_false_alarms_total", "Those after which the region was back before a fixed timeout of 3 s would have left it out.", "peer")

	peerCounters = [...]struct {
		family
		of func(v *peer.View) uint64
	}{
		{counter("watershed_peer_taken_commands_total", "Commands taken from the region.", "peer"),
			func(v *peer.View) uint64 { return v.Entries }},
		{counter("watershed_peer_taken_bytes_total", "Bytes of commands taken from the region.", "peer"),
			func(v *peer.View) uint64 { return v.Bytes }},
		{counter("watershed_peer_taken_state_bytes_total", "Bytes taken from the region as state, where its log no longer reaches.", "peer"),
			func(v *peer.View) uint64 { return v.Joined }},
		{counter("watershed_peer_early_commands_total", "Commands of the region that came before those that they follow.", "peer"),
			func(v *peer.View) uint64 { return v.Gaps }},
		{counter("watershed_peer_refused_states_total", "States of the region that could not be joined: people have to look.", "peer"),
			func(v *peer.View) uint64 { return v.Refusals }},
		{counter("watershed_peer_clock_waits_total",
			"Times that the region's operations on tables waited for stamps too far ahead: a clock is wrong.", "peer"),
			func(v *peer.View) uint64 { return v.Early }},
	}

	peerSent      = counter("watershed_peer_sent_entries_total", "Commands sent to other regions.")
	peerSentBytes = counter("watershed_peer_sent_bytes_total", "Bytes of commands sent to other regions.")
	peerRefused   = counter("watershed_peer_refused_total", "Calls of other regions that were refused.", "reason")

	compressionInput  = counter("watershed_peer_compression_input_bytes_total", "Bytes sent to other regions on compressed connections, before compression.")
	compressionOutput = counter("watershed_peer_compression_output_bytes_total", "Bytes sent to other regions on compressed connections, after compression.")
)

// Peers collects metrics about a node's links to other regions.
type Peers struct {
	Router    *router.Router
	Shard     func(id keyspace.ShardID) *peer.Shard // nil if there is no replica
	Directory *peer.Directory
	Server    *peer.Server
	Liveness  *liveness.Watch
	// Compressor may be nil.
	Compressor *compression.Compressor

	mu       sync.Mutex
	gone     map[crdt.RegionID][len(peerCounters)]uint64 // counted by replicas that have gone
	goneJobs map[peerJob]uint64                          // likewise, bytes
}

type peerJob struct {
	peer crdt.RegionID
	job  string
}

var _ prometheus.Collector = (*Peers)(nil)

// Describe implements prometheus.Collector. The series depend on the regions.
func (p *Peers) Describe(chan<- *prometheus.Desc) {}

// between is the state of this node's link to one region.
type between struct {
	heard        time.Time // zero if this node leads no shard
	behind       int64
	unknown      bool // some shard's lag is
	traffic      peer.Traffic
	tables       uint64
	leads, apart int
	counters     [len(peerCounters)]uint64
}

// Collect implements prometheus.Collector.
func (p *Peers) Collect(out chan<- prometheus.Metric) {
	for region, b := range p.sum() {
		name := string(region)
		if b.leads > 0 {
			peerHeard.tell(out, seconds(b.heard.UnixMilli()), name)
			peerTables.tell(out, float64(b.tables), name)
		}
		if b.behind > 0 || b.leads > 0 && !b.unknown {
			peerBehind.tell(out, float64(b.behind), name)
		}
		b.tellTraffic(out, name)
		peerApart.tell(out, float64(b.apart), name)
		for i, c := range peerCounters {
			c.tell(out, float64(b.counters[i]), name)
		}
		peerKnown.tell(out, float64(len(p.Directory.Addresses(region))), name)
		p.tellVerdicts(out, region)
	}
	entries, bytes := p.Server.Sent()
	peerSent.tell(out, float64(entries))
	peerSentBytes.tell(out, float64(bytes))
	input, output := p.Compressor.Sent()
	compressionInput.tell(out, float64(input))
	compressionOutput.tell(out, float64(output))
	for reason, n := range p.Server.Refused() {
		peerRefused.tell(out, float64(n), reason)
	}
}

func (p *Peers) tellVerdicts(out chan<- prometheus.Metric, region crdt.RegionID) {
	verdict, _ := p.Liveness.Verdict(region)
	if alarms, judged := p.Liveness.Alarms(region); judged {
		peerDown.tell(out, truth(verdict.Down), string(region))
		peerAlarms.tell(out, float64(alarms.All), string(region))
		peerFalseAlarms.tell(out, float64(alarms.False), string(region))
	}
}

func (b *between) tellTraffic(out chan<- prometheus.Metric, region string) {
	known := b.leads > 0 && b.traffic.Backlog >= 0
	if known {
		peerBacklog.tell(out, float64(b.traffic.Backlog), region)
	}
	if known && b.traffic.CatchUp >= 0 {
		peerCatchUp.tell(out, b.traffic.CatchUp.Seconds(), region)
	}
	for name, job := range b.traffic.Jobs {
		peerJobBytes.tell(out, float64(job.Bytes), region, name)
		if known {
			peerJobBacklog.tell(out, float64(job.Backlog), region, name)
		}
	}
}

// sum adds up over the shards on this node.
func (p *Peers) sum() map[crdt.RegionID]between {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[crdt.RegionID]between{}
	for _, region := range p.Directory.Regions() {
		all[region] = between{counters: p.gone[region]}
	}
	p.each(func(_ keyspace.ShardID, leads bool, unreachable []crdt.RegionID, list []peer.View) {
		for i := range list {
			v := &list[i]
			b := all[v.Region]
			if leads {
				b.lead(v)
			}
			b.count(v)
			all[v.Region] = b
		}
		for _, region := range unreachable {
			if b, ok := all[region]; ok && leads {
				b.apart++
				all[region] = b
			}
		}
	})
	for key, bytes := range p.goneJobs {
		if b, ok := all[key.peer]; ok && slices.ContainsFunc(p.Router.State(0).Generations(), func(g *shard.Generation) bool { return g.Name == key.job }) {
			b.addJob(key.job, bytes, 0)
			all[key.peer] = b
		} else {
			delete(p.goneJobs, key)
		}
	}
	return all
}

// lead adds what the leader of a shard knows.
func (b *between) lead(v *peer.View) {
	if b.leads == 0 || v.Heard.Before(b.heard) {
		b.heard = v.Heard
	}
	b.leads++
	b.tables += v.Tables
	b.behind, b.unknown = max(b.behind, v.Behind), b.unknown || v.Behind < 0
	sum, t := &b.traffic, v.Traffic
	sum.Backlog = ifKnown(sum.Backlog+t.Backlog, sum.Backlog, t.Backlog)
	sum.CatchUp = ifKnown(max(sum.CatchUp, t.CatchUp), sum.CatchUp, t.CatchUp)
	for name, job := range t.Jobs {
		b.addJob(name, 0, job.Backlog)
	}
}

// ifKnown returns a result, or -1 if one of its operands is negative, and so unknown.
func ifKnown[T ~int64](result, a, b T) T {
	if min(a, b) < 0 {
		return -1
	}
	return result
}

func (b *between) addJob(name string, bytes uint64, backlog int64) {
	if b.traffic.Jobs == nil {
		b.traffic.Jobs = map[string]peer.JobTraffic{}
	}
	sum := b.traffic.Jobs[name]
	b.traffic.Jobs[name] = peer.JobTraffic{Bytes: sum.Bytes + bytes, Backlog: sum.Backlog + backlog}
}

func (b *between) count(v *peer.View) {
	for i, c := range peerCounters {
		b.counters[i] += c.of(v)
	}
	for name, job := range v.Traffic.Jobs {
		b.addJob(name, job.Bytes, 0)
	}
}

func (p *Peers) each(do func(id keyspace.ShardID, leads bool, unreachable []crdt.RegionID, list []peer.View)) {
	for _, here := range p.Router.Local().All() {
		if s := p.Shard(here.Shard()); s != nil {
			do(here.Shard(), here.IsLeader(), here.State().Unreachable, s.Peers())
		}
	}
}

// Forget keeps the counts of a replica that is being removed, because a counter must not fall.
func (p *Peers) Forget(s *peer.Shard) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone == nil {
		p.gone = map[crdt.RegionID][len(peerCounters)]uint64{}
		p.goneJobs = map[peerJob]uint64{}
	}
	for _, v := range s.Peers() {
		b := between{counters: p.gone[v.Region]}
		b.count(&v)
		p.gone[v.Region] = b.counters
		for name, job := range v.Traffic.Jobs {
			p.goneJobs[peerJob{v.Region, name}] += job.Bytes
		}
	}
}

var (
	shardPeerHeard = gauge("watershed_shard_peer_heard_timestamp_seconds", "When the shard, which this node leads, last heard the region.", "shard", "peer")
	shardPeerLag   = gauge("watershed_shard_peer_lag_records", "Records that the region has taken and the shard, which this node leads, has not.", "shard", "peer")
)

// Shards collects the same for each shard that this node leads.
func (p *Peers) Shards() prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		p.each(func(id keyspace.ShardID, leads bool, _ []crdt.RegionID, list []peer.View) {
			for _, v := range list {
				if !leads {
					continue
				}
				of := []string{strconv.Itoa(int(id)), string(v.Region)}
				shardPeerHeard.tell(out, seconds(v.Heard.UnixMilli()), of...)
				if v.Behind >= 0 {
					shardPeerLag.tell(out, float64(v.Behind), of...)
				}
			}
		})
	})
}
