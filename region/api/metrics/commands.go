package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// Commands counts the results of the commands proposed on this node. Each is proposed by one node, so sums over nodes are
// right whoever leads. It is safe for concurrent use.
type Commands struct {
	self    crdt.RegionID
	commits prometheus.Histogram

	mu     sync.Mutex
	jobs   map[crdt.GenerationID]taken // since the last collection
	byName map[string]taken            // until then
}

// taken counts a job's records by outcome.
type taken struct {
	counts  crdt.Counts
	expired uint64
}

// NewCommands returns empty Commands for a region.
func NewCommands(self crdt.RegionID) *Commands {
	return &Commands{self: self, jobs: map[crdt.GenerationID]taken{},
		commits: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "watershed_commit_seconds", Help: "Time from a command's proposal until a majority has it on disk and this node has applied it.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		})}
}

// Describe implements prometheus.Collector, for the time that commands take. Jobs collects the rest.
func (c *Commands) Describe(out chan<- *prometheus.Desc) { c.commits.Describe(out) }

// Collect implements prometheus.Collector.
func (c *Commands) Collect(out chan<- prometheus.Metric) { c.commits.Collect(out) }

// Observe records a command's result on a shard; see replica.Options. Every shard sees all records of a source, so only
// shard 0 counts them; another region's records are counted in that region.
func (c *Commands) Observe(id keyspace.ShardID, command shard.Command, r shard.Result, took time.Duration) {
	if took > 0 {
		c.commits.Observe(took.Seconds())
	}
	generation, ok := countedFor(command)
	if !ok || r.Code != shard.Applied {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.jobs[generation]
	t.expired += r.Expired
	if a, ok := command.(*shard.Advance); ok && id == 0 && a.Origin == c.self {
		for o, n := range r.Taken {
			t.counts[o] += n
		}
	}
	c.jobs[generation] = t
}

// countedFor returns the generation of a command whose result has counts.
func countedFor(command shard.Command) (crdt.GenerationID, bool) {
	switch c := command.(type) {
	case *shard.Advance:
		return c.Generation, true
	case *shard.Install:
		return c.Generation, true
	case *shard.Feed:
		return c.Generation, true
	case *shard.Feeds:
		if len(c.List) > 0 {
			return c.List[0].Generation, true
		}
	}
	return crdt.GenerationID{}, false
}

// of returns the counts of jobs, by name, and forgets those that live does not list. It is called while nothing is counted,
// so that a job that has just begun is included. A name keeps its counts when it passes to another generation, so its rate has no jump.
func (c *Commands) of(live func() map[crdt.GenerationID]string) map[string]taken {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := live()
	out := make(map[string]taken, len(names))
	for id, name := range names {
		sum, summed := out[name]
		if !summed {
			sum = c.byName[name]
		}
		sum.expired += c.jobs[id].expired
		for o, n := range c.jobs[id].counts {
			sum.counts[o] += n
		}
		out[name] = sum
	}
	clear(c.jobs)
	c.byName = out
	return out
}
