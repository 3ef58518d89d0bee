package peer

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Cluster has the id of the Kafka cluster that this region reads, and those that other regions have told in their handshakes.
// Regions with one id exchange no records, since each record would count once for each of them.
// It is safe for concurrent use. A nil Cluster knows no id.
type Cluster struct {
	mu      sync.Mutex
	id      string
	others  map[crdt.RegionID]string
	current context.Context // ends when id changes
	end     context.CancelFunc
}

// NewCluster returns a Cluster with this region's id, which is empty while it is unknown.
func NewCluster(id string) *Cluster {
	c := &Cluster{id: id, others: map[crdt.RegionID]string{}}
	c.current, c.end = context.WithCancel(context.Background())
	return c
}

// ID returns the id of this region's cluster, or "".
func (c *Cluster) ID() string {
	if c == nil {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.id
}

// Set changes this region's id, and ends the streams whose handshakes have compared another.
func (c *Cluster) Set(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id != c.id {
		c.end()
		c.id = id
		c.current, c.end = context.WithCancel(context.Background())
	}
}

// Sharers returns the regions whose latest handshake had this region's id, in order.
func (c *Cluster) Sharers() []crdt.RegionID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return lists.Filter(lists.SortedKeys(c.others), func(r crdt.RegionID) bool { return c.id != "" && c.others[r] == c.id })
}

// bind returns a context that ends when the id changes. A stream calls it before its handshake.
func (c *Cluster) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if c == nil {
		return ctx, cancel
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	stop := context.AfterFunc(c.current, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// sharedWith notes the id that a member of the deployment has told, and reports whether it is this region's.
func (c *Cluster) sharedWith(region crdt.RegionID, id string) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.others[region] = id
	return id != "" && id == c.id
}

// SharedCluster says that two regions read one Kafka cluster, and what to do.
func SharedCluster(a, b crdt.RegionID, id string) string {
	return fmt.Sprintf("regions %s and %s read the same Kafka cluster (%s), so they exchange no records, which would count twice; "+
		"delete the jobs that both have read, and give each region a cluster with an id of its own", min(a, b), max(a, b), id)
}
