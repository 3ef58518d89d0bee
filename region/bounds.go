package region

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/flow/feeding"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// connectionWait is the retry delay for a refused connection. It shows only in /metrics, because an excess connection is
// closed silently.
const connectionWait = time.Second

// queueWait is the retry delay for another region's leader while too much is queued for other regions.
const queueWait = 500 * time.Millisecond

// slowShare is the part of the cores that work may take which would otherwise grow without a bound.
const slowShare = 0.25

// memories are the parts of a node's memory that its shards share.
type memories struct {
	readMemory, totalsMemory, viewMemory, batchMemory *limit.Limit
	feedMemory                                        *feeding.Memory
	subscribed                                        *limit.Limit // the keys that the SQL and HTTP ports remember for subscribers
	slowCores                                         *pace.Share  // for patterns that take many steps, and for reading withheld rows again
	// caches is totalsMemory for its users. It evicts idle entries to make room.
	caches *cache.Pool
	// bufferMemory is batchMemory for all other buffers. It is nil on a node without `memory`, where that displaces nothing.
	bufferMemory budget.Memory
}

// openBounds sets up the metrics of the node's bounds, and checks the disk for the first time.
func (n *Node) openBounds() (err error) {
	c := n.o.Config
	n.bounds = limit.NewSet()
	n.env.Bounds = n.bounds
	n.metrics.Node.MustRegister(n.bounds)
	n.readMemory = limit.New("read_bytes", "bytes", int64(c.ReadMemory()), queueWait)
	n.openCaches()
	n.viewMemory = limit.New("view_bytes", "bytes", int64(c.ViewMemory()), queueWait)
	n.bounds.CountRefusals("view_bytes", n.viewMemory.Refused)
	n.openBuffers()
	n.env.Buffers = n.bufferMemory
	n.subscribed = n.bounds.Add(limit.New("subscribed_bytes", "bytes", int64(c.ReadMemory()/2), queueWait))
	n.subscribed.ChargeTo(n.bufferMemory)
	n.feedMemory = feeding.NewMemory(int64(c.FeedMemory()), n.batchMemory)
	n.bounds.CountRefusals("feed_bytes", n.feedMemory.Waits)
	n.openReaders()
	stat := n.o.StatFS
	if stat == nil {
		stat = limit.StatFS
	}
	n.disk, err = limit.NewDisk(c.Data, uint64(c.Store.MinFree), stat, n.o.Logger.Named("disk"))
	if err != nil {
		return err
	}
	n.disk.Largest = n.largestJob
	n.bounds.CountRefusals("disk_free_bytes", n.disk.Refused)
	n.openMerges()
	return nil
}

// openCaches sets up the memory for what shards keep between reads.
func (n *Node) openCaches() {
	n.totalsMemory = limit.New("totals_bytes", "bytes", int64(n.o.Config.ReadMemory()/2), queueWait)
	n.caches = cache.NewPool(n.totalsMemory)
	n.bounds.CountRefusals("totals_bytes", func() uint64 {
		stats := n.caches.Stats() // the limit's own count also rises with each eviction, which refuses nobody
		return stats.Rejections + stats.Refusals
	})
	count := func(name, help string, value func() uint64) {
		n.metrics.Node.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
	}
	count("watershed_accumulator_cache_hits_total", "Reads that used cached accumulators.", func() uint64 { return n.caches.Stats().Hits })
	count("watershed_accumulator_cache_misses_total", "Reads that computed costly rows from stored state.", func() uint64 { return n.caches.Stats().Misses })
	count("watershed_accumulator_cache_evictions_total", "Cache entries that were dropped to make room.", func() uint64 { return n.caches.Stats().Evictions })
	count("watershed_accumulator_cache_rejections_total", "Cache entries that found no room.", func() uint64 { return n.caches.Stats().Rejections })
	n.metrics.Node.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "watershed_accumulator_cache_bytes", Help: "Estimated memory of the cached accumulators.",
	}, func() float64 { return float64(n.caches.Stats().Bytes) }))
}

// openBuffers sets up the memory for buffers. What they need beyond it is taken from the caches.
func (n *Node) openBuffers() {
	c := n.o.Config
	n.batchMemory = limit.New("batch_bytes", "bytes", int64(c.BatchMemory()), queueWait)
	n.bounds.CountRefusals("batch_bytes", n.batchMemory.Refused)
	if c.Memory > 0 {
		n.bufferMemory = n.batchMemory
		n.totalsMemory.Cover(n.batchMemory)
	}
	gauge := func(name, help string, value func() int64) {
		n.metrics.Node.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
	}
	gauge("watershed_buffer_used_bytes", "Memory that the node's buffers hold. Above its limit, caches get less.", n.batchMemory.Used)
	gauge("watershed_buffer_limit_bytes", "The part of the node's memory for buffers.", n.batchMemory.Most)
}

// mergeRate is how many bytes of cold files a node may rewrite in a second, for each of its cores.
const mergeRate = 16 << 20

// openMerges sets up what the stores may spend on merging their cold files.
func (n *Node) openMerges() {
	n.merges = keyspace.NewMergeBudget(mergeRate*float64(runtime.GOMAXPROCS(0)), func() int64 { return n.disk.Free() - n.disk.Floor() })
	count := func(name, help string, value func() uint64) {
		n.metrics.Node.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
	}
	count("watershed_store_merges_total", "Merges of the stores' cold or overlapping files.", n.merges.Merges)
	count("watershed_store_merged_bytes_total", "Bytes of the files that those merges have rewritten.", n.merges.Bytes)
	count("watershed_store_merges_postponed_total", "Merges that were put off for lack of disk space.", n.merges.Postponed)
}

// openReaders sets up the share of cores and memory that reads queue for.
func (n *Node) openReaders() {
	c := n.o.Config
	usable := runtime.GOMAXPROCS(0)
	cores := float64(min(cmp.Or(n.o.Cores, usable), usable)*c.Limits.ReadPercent) / 100
	n.readers = limit.NewReaders(cores, int64(c.ReadMemory()))
	n.slowCores = pace.NewShare(float64(min(cmp.Or(n.o.Cores, usable), usable)) * slowShare)
	query.LimitMemory(int64(c.ReadMemory()))
	n.metrics.Node.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "watershed_read_queued_scans", Help: "Scans that wait for their part of the readers' memory.",
		}, func() float64 { return float64(n.readers.Queued()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "watershed_read_wait_seconds_total", Help: "Time that reads have waited for their share of the cores.",
		}, func() float64 { return n.readers.Cores.Waited().Seconds() }))
}

// checkDiskSpace refuses to grow a shard's state if this node, its leader, lacks disk space, or if no majority of its voters has any.
func (n *Node) checkDiskSpace(shard uint32) error {
	if err := n.disk.Room(); err != nil || n.prober == nil {
		return err
	}
	g, short := n.host.Group(shard), n.prober.LowOnDisk()
	if g == nil || len(short) == 0 {
		return nil
	}
	var list []limit.Shortage
	for node, r := range short {
		list = append(list, limit.Shortage{Node: node, Free: r.Free, Floor: r.Floor})
	}
	return n.disk.Majority(g.Voters(), list)
}

// largestJob returns the job whose state takes the most of this node's disk.
func (n *Node) largestJob() (job string, bytes uint64) {
	sizes := map[string]uint64{}
	for _, r := range n.local.All() {
		r.AddDiskBytes(sizes)
	}
	for _, name := range lists.SortedKeys(sizes) {
		if job == "" || sizes[name] > bytes {
			job, bytes = name, sizes[name]
		}
	}
	return job, bytes
}

// lacksDiskSpace reports whether a node of the region, which may be this one, lacks room on its disk as far as this node knows.
func (n *Node) lacksDiskSpace(node string) bool {
	if node == n.o.Config.Node {
		_, _, short := n.disk.State()
		return short
	}
	_, short := n.prober.LowOnDisk()[node]
	return short
}

// watchDisk checks the disk until ctx ends.
func (n *Node) watchDisk(ctx context.Context) error {
	n.disk.Run(ctx)
	return nil
}

// connections returns the bound of a port.
func (n *Node) connections(name string, most int) *limit.Limit {
	return n.bounds.Add(limit.New(name, "connections", int64(most), connectionWait))
}

// peerQueue bounds what waits for other regions.
func (n *Node) peerQueue() *limit.Limit {
	queue := limit.New("peer_queue_bytes", "bytes", int64(n.o.Config.Limits.PeerQueue), queueWait)
	queue.ChargeTo(n.bufferMemory)
	return n.bounds.Add(queue)
}

// exportBounds shows the bounds that the node's parts keep.
func (n *Node) exportBounds() {
	c := n.o.Config
	n.bounds.Show("shard_proposal_bytes", func() int64 { return int64(c.Limits.UnderWay) },
		func() int64 { return n.maxOverShards(func(x *replica.Replica) int64 { return x.UnderWay().Used() }) },
		func() uint64 {
			return n.sumOverShards(func(x *replica.Replica) uint64 { return x.UnderWay().Refused() })
		})
	n.bounds.Show("shard_backlog_bytes", func() int64 { return int64(c.Limits.Backlog) },
		func() int64 { return n.maxOverShards(func(x *replica.Replica) int64 { return x.Backlog().Used() }) },
		func() uint64 {
			return n.sumOverShards(func(x *replica.Replica) uint64 { return x.Backlog().Refused() })
		})
	n.bounds.Show("shard_table_bytes", func() int64 { return keyspace.Tables * n.tables.Each() },
		func() int64 {
			return n.maxOverShards(func(x *replica.Replica) int64 { held, _ := x.MemtableUse(); return held })
		},
		func() uint64 {
			return n.sumOverShards(func(x *replica.Replica) uint64 { _, stalls := x.MemtableUse(); return stalls })
		})
	n.bounds.Show("raft_connections", n.host.MaxConnections, n.host.Connections, nil)
	n.bounds.Show("snapshot_transfers", func() int64 { return group.SendsAtOnce }, func() int64 { return n.host.Snapshots().Sending }, nil)
	n.bounds.Show("peer_window_bytes", func() int64 { return peer.Window }, n.peers.QueuedBytes, nil)
}

// maxOverShards returns the highest value among the shards.
func (n *Node) maxOverShards(of func(*replica.Replica) int64) (most int64) {
	for _, r := range n.local.All() {
		most = max(most, of(r))
	}
	return most
}

// sumOverShards returns what the shards that are here have together.
func (n *Node) sumOverShards(of func(*replica.Replica) uint64) (sum uint64) {
	for _, r := range n.local.All() {
		sum += of(r)
	}
	return sum
}
