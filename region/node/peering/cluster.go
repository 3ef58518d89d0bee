package peering

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const (
	// clusterFile keeps the id of the region's Kafka cluster, so that a node that starts while Kafka is down still compares it.
	clusterFile  = "kafka-cluster"
	maxClusterID = 256

	clusterEvery  = time.Minute
	clusterRetry  = time.Second
	clusterWithin = 5 * time.Second
)

// loadCluster returns the id that the node last saw, or "".
func (p *Peers) loadCluster() string {
	var id []byte
	f, err := os.Open(filepath.Join(p.o.Config.Data, clusterFile))
	if err == nil {
		defer f.Close()
		id, err = io.ReadAll(io.LimitReader(f, maxClusterID))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.logger.Warn("the saved id of the Kafka cluster can't be read; it is unknown until a broker tells it", "error", err)
	}
	return string(id)
}

// FollowCluster keeps the id of the region's Kafka cluster current, until ctx ends. ask returns "" for a cluster without an id.
func (p *Peers) FollowCluster(ctx context.Context, ask func(context.Context) (string, error)) {
	if len(p.Directory.Regions()) == 0 {
		return
	}
	for {
		pause := clusterEvery
		if err := p.learnCluster(ctx, ask); err != nil {
			p.logger.Debug("the id of the Kafka cluster can't be learned", "error", err)
			pause = clusterRetry
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (p *Peers) learnCluster(ctx context.Context, ask func(context.Context) (string, error)) error {
	ctx, cancel := context.WithTimeout(ctx, clusterWithin)
	defer cancel()
	id, err := ask(ctx)
	if err != nil {
		return err
	}
	id = id[:min(len(id), maxClusterID)]
	p.id.Cluster.Set(id)
	if id == p.loadCluster() {
		return nil
	}
	name := filepath.Join(p.o.Config.Data, clusterFile)
	return durable.Replace(name, name+".new", []byte(id), 0o600)
}

// Cluster returns the id of the Kafka cluster that this region reads, or "" if it is not known.
func (p *Peers) Cluster() string { return p.id.Cluster.ID() }

// SharedClusters describes each region that this node has refused because it reads the same Kafka cluster.
func (p *Peers) SharedClusters() []string {
	sharers := lists.Filter(p.id.Cluster.Sharers(), func(r crdt.RegionID) bool { return !p.id.Removed(r) })
	return lists.Map(sharers, func(r crdt.RegionID) string { return peer.SharedCluster(p.id.Self, r, p.Cluster()) })
}

// CheckClusters fails if another region reads this region's Kafka cluster. It asks those that it can reach.
func (p *Peers) CheckClusters(ctx context.Context) error {
	own, regions := p.Cluster(), p.Directory.Regions()
	if own == "" {
		return nil
	}
	errs := make([]error, len(regions))
	var asking sync.WaitGroup
	for i, region := range regions {
		asking.Go(func() {
			if p.clusterOf(ctx, region) == own {
				errs[i] = errors.New(peer.SharedCluster(p.id.Self, region, own))
			}
		})
	}
	asking.Wait()
	return errors.Join(errs...)
}

// clusterOf returns "" if the region does not tell.
func (p *Peers) clusterOf(ctx context.Context, region crdt.RegionID) string {
	for _, address := range p.Directory.Addresses(region) {
		if answer, err := p.Nodes(ctx, region, address); err == nil {
			return answer.GetKafka()
		}
	}
	return ""
}
