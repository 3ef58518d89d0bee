// Package cache fetches a cluster's partitions once for all of a node's readers, within a bound on memory.
//
// A run is a stretch of one partition that was fetched without a break, from a position that was checked. It is made of pieces, one from
// each fetch. A reader has a cursor in one run for each of its partitions. Lanes fetch from each broker, and add to the runs.
// log/kafka/DESIGN.md has the rules.
package cache

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// Cluster is what the cache needs of Kafka. It is safe for concurrent use.
type Cluster interface {
	// Locate checks a position as log.Cluster.Check does. It returns where the partition is served, and the offset to fetch from.
	Locate(ctx context.Context, pos log.Position) (Route, int64, error)
	// Routes returns where the partitions of a topic are served now.
	Routes(ctx context.Context, topic string) (map[int32]Route, error)
	// Line returns the connection of one lane to a broker.
	Line(broker int32, lane int) Line
	// Refuses reports whether an error of Locate or of a Line is the cluster's answer, which another try would get again.
	Refuses(err error) bool
}

// Line fetches from one broker, one request at a time.
type Line func(context.Context, Request) (Response, error)

// Route is a partition's topic, and where it is read. While it stays the same, the log only grows.
type Route struct {
	TopicID  log.TopicID
	Epoch    int32 // of the leader
	Broker   int32 // that is fetched from
	Follower bool  // it is not the leader
}

// Request is one fetch.
type Request struct {
	Asks []Ask // each of another partition
	// Wait is how long the broker may hold the request back while it has no records.
	Wait time.Duration
	// Bytes is about how much memory the response may take. The first batch comes whole, however large it is.
	Bytes int64
	// Live says that the partitions are taken to be at their ends, so that their Bytes together may exceed the request's.
	Live bool
	// Session says that the next request will have much the same partitions.
	Session bool
}

// Ask is one partition of a Request.
type Ask struct {
	log.Partition
	Route
	Offset int64
	Bytes  int64 // as they are stored
}

// Response is what a fetch has brought. A partition without news may have no answer.
type Response struct {
	Answers []Answer
	Size    int64  // the memory that it takes
	Free    func() // gives that memory to other responses
}

// Answer is one partition of a Response.
type Answer struct {
	Ask           int // its index in the request
	Parts         []Part
	Start, End    int64 // see log.Batch
	Next          int64
	Stored, Plain int64 // bytes of the parts in the log, and in memory
	Err           error // why there is nothing
	Moved         bool  // Err passes: the partition may have another Route now
}

// Config describes a Cache.
type Config struct {
	// Memory bounds the bytes of fetched records.
	Memory int64
	// Lanes bounds how many fetches of backlogs a broker gets at once.
	Lanes int
	// Turn is how long a fetch that somebody has yet to read keeps its place while others wait for room.
	Turn time.Duration
	// MissingAfter is how long a topic may be missing from the cluster before its partitions stop.
	MissingAfter time.Duration
	// RoutesEvery is how often routes are looked up although no fetch has failed.
	RoutesEvery time.Duration
	Logger      hclog.Logger
}

// maxFetch bounds the memory of one fetch, however large the cache is.
const maxFetch = 8 << 20

// Cache is safe for concurrent use.
type Cache struct {
	cluster    Cluster
	config     Config
	fetchBytes int64 // the memory of one fetch

	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	tasks     sync.WaitGroup
	turnstile chan struct{} // holds a value while a lane for backlogs waits for room, so that they get it in order

	// mu guards what follows, and all runs, pieces, fetches and cursors. Nobody holds it for a request, or to read a poll's records.
	mu         sync.Mutex
	partitions map[log.Partition]*partition
	brokers    map[int32]*broker
	fetches    list.List // of *fetch that have pieces, the oldest first
	runs       uint64    // how many were made
	unsettled  int       // readers that are
	stats      Stats
	freed      clock.Signal // wakes the lanes that wait for room
}

// Stats are a cache's bytes.
type Stats struct {
	Used    int64 // of Config.Memory, by fetches that are held or under way
	Lent    int64 // of Used: fetches of which a reader has records
	Fetched int64 // over all time, as they are stored
}

// New returns an empty cache. It connects to a broker when it first fetches from there.
func New(cluster Cluster, config Config) *Cache {
	c := &Cache{cluster: cluster, config: config, fetchBytes: min(config.Memory/8, maxFetch), turnstile: make(chan struct{}, 1),
		partitions: make(map[log.Partition]*partition), brokers: make(map[int32]*broker)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.tasks.Go(c.watchRoutes)
	return c
}

// Stats returns the cache's bytes.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// Close stops fetching. Polls fail from then on.
func (c *Cache) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.tasks.Wait()
}

// start runs a task until the cache is closed. The caller holds the lock.
func (c *Cache) start(task func()) {
	if c.ctx.Err() == nil {
		c.tasks.Go(task)
	}
}
