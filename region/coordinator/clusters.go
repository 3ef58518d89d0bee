package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

const (
	// clusterWithin bounds the request for this region's cluster id, since other regions wait for the answer.
	clusterWithin = 500 * time.Millisecond
	// clustersEvery is how often the coordinator checks whether another region reads the same cluster.
	clustersEvery = 30 * time.Second
)

// Cluster returns the id of the Kafka cluster that this region reads, or "" if it is not known. Any node can answer.
func (c *Coordinator) Cluster(ctx context.Context) string {
	if c.o.Logs == nil { // a witness
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, clusterWithin)
	defer cancel()
	id, err := c.o.Logs.Cluster(ctx)
	if err != nil {
		return ""
	}
	return id
}

// shared returns warnings about other regions that read the same Kafka cluster as this one: every record would count once for
// each of them.
func (c *Coordinator) shared(ctx context.Context) (out []string) {
	own := c.Cluster(ctx)
	if own == "" {
		return nil
	}
	for region, id := range c.o.Clusters(ctx) {
		if id == own {
			out = append(out, sharedBy(c.o.Region, region, own))
		}
	}
	slices.Sort(out)
	return out
}

func sharedBy(a, b crdt.RegionID, cluster string) string {
	return fmt.Sprintf("regions %s and %s read the same Kafka cluster (%s): every record counts in both, so twice; give each region a cluster "+
		"of its own", min(a, b), max(a, b), cluster)
}

// watchClusters updates the warnings about shared clusters until ctx ends. They are shown for all jobs.
func (c *Coordinator) watchClusters(ctx context.Context) {
	for range clock.Rounds(ctx, clustersEvery) {
		found := c.shared(ctx)
		if ctx.Err() != nil {
			return
		}
		c.warnings.mu.Lock()
		c.warnings.shared = found
		c.warnings.mu.Unlock()
		for _, s := range found {
			c.warnings.warn(crdt.GenerationID{}, s)
		}
	}
}

// fresh reports whether no job was ever applied, so that nobody relies on any counts yet.
func fresh(reg *registry.Registry) bool {
	return !slices.ContainsFunc(reg.After(0), func(e registry.Entry) bool { return e.Op == registry.JobAdded })
}
