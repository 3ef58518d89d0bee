package region

import (
	"path/filepath"

	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/backup"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// uploadFolder holds checkpoints on their way to the object store. It is in the data folder.
const uploadFolder = "upload"

// openCheckpoints makes the node upload checkpoints on request, and manage the region's checkpoints while it leads shard 0.
// It returns nil if no store is configured. An unreachable object store is not an error.
func (n *Node) openCheckpoints() (*service.Checkpoints, error) {
	c := n.o.Config
	if c.Checkpoints.URL == "" {
		return nil, nil
	}
	store, location, err := backup.OpenStore(c.Checkpoints)
	if err != nil {
		return nil, err
	}
	n.objects = store
	lineage, err := checkpoint.OpenLineage(filepath.Join(c.Data, datadir.LineageFile))
	if err != nil {
		return nil, err
	}
	metrics, scope := checkpoint.NewMetrics(), backup.ScopeOf(c)
	logger := n.o.Logger.Named("checkpoint")
	uploader, err := checkpoint.NewUploader(checkpoint.UploaderOptions{
		Scope: scope, Store: store, Sources: backup.Sources(n.local), Dir: filepath.Join(c.Data, uploadFolder), Lineage: lineage, Metrics: metrics,
		Memory: n.bufferMemory,
	})
	if err != nil {
		return nil, err
	}
	nodes := backup.Uploaders{Config: c, Router: n.env.Router, Conns: n.env.Conns, Here: uploader}
	keeper := checkpoint.NewKeeper(checkpoint.KeeperOptions{
		Scope: scope, Store: store, Nodes: nodes, Lineage: lineage, Metrics: metrics, Logger: logger,
		Holders: n.holders, Present: n.nodeIDs,
		Policy: checkpoint.Policy{Keep: c.Checkpoints.Keep, MaxAge: c.Checkpoints.MaxAge.D()}, Interval: c.Checkpoints.Interval.D(),
	})
	first := n.local.Get(0)
	first.Lead(keeper.Run)
	n.metrics.Node.MustRegister(metrics)
	logger.Info("the region's state is kept", "in", location.String(), "every", c.Checkpoints.Interval)
	return &service.Checkpoints{
		Uploader: uploader, Keeper: keeper, Lineage: lineage, Store: store, Place: location.String(),
		Leading: func() error { return checkLeader(first) },
	}, nil
}

// holders lists the nodes that should hold a shard.
func (n *Node) holders(shard int) []string {
	if table, _, err := n.reassigner.Table(); err == nil && table != nil {
		return table.Shards[shard]
	}
	return n.admission.FirstTable().Shards[shard]
}

// checkLeader says where a shard is led if not here.
func checkLeader(r *replica.Replica) error {
	if r.IsLeader() {
		return nil
	}
	return &group.NotLeaderError{Leader: r.Leader()}
}
