package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// errUnconnected says that nothing was heard from a cluster yet.
var errUnconnected = errors.New("the Kafka cluster has not responded since the mirror was started; `watershed mirror` keeps retrying")

// Client is a cluster that the mirror copies from.
type Client interface {
	log.Cluster
	// At returns the record at exactly offset. It fails with log.ErrNoRecord at a gap, and outside the log as Fetch does.
	At(ctx context.Context, p log.Partition, offset int64) (log.Record, error)
	// Partitions returns how many partitions some topics have at this moment. It may leave out one that can't grow.
	Partitions(ctx context.Context, topics ...string) (map[string]int32, error)
	// Settings returns a topic's settings under Kafka's names. Its copy gets the same retention and message size.
	Settings(ctx context.Context, topic string) (map[string]string, error)
	// Close closes the connections. The mirror never calls it.
	Close()
}

// Cluster is a region's Kafka, which may not have answered yet. It is safe for concurrent use.
type Cluster struct {
	Region crdt.RegionID
	mu     struct {
		sync.Mutex
		client Client
		why    error // nil once there is a client
	}
}

// NewCluster returns a cluster that has not answered yet.
func NewCluster(region crdt.RegionID) *Cluster {
	c := &Cluster{Region: region}
	c.mu.why = errUnconnected
	return c
}

// Connect gives the cluster its client, which must outlive every Mirror that reads from it.
func (c *Cluster) Connect(client Client) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.client, c.mu.why = client, nil
}

// Wait records why there is no client yet.
func (c *Cluster) Wait(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.why = why
}

// Client returns the client, or says why there is none.
func (c *Cluster) Client() (Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.why != nil {
		return nil, fmt.Errorf("region %s: %w", c.Region, c.mu.why)
	}
	return c.mu.client, nil
}
