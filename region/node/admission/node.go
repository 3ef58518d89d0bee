// Package admission decides how a node comes into its region: whether it founds the region, enters one that runs, begins from
// a checkpoint, or must put a stale disk aside first. It also finds out that the node was removed.
package admission

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/peering"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Options says which node is admitted.
type Options struct {
	Config config.Config
	Conns  *router.Conns
	Local  *router.Local // the node's replicas; empty until OpenReplicas
	Logger hclog.Logger
}

// Region is how a node whose replicas are open reaches the rest of its region and deployment.
type Region struct {
	Router     *router.Router
	Reassigner *reassignment.Reassigner
	Peers      *peering.Peers
	Store      objects.Store          // of checkpoints; nil without
	Dead       func(node string) bool // reports whether a node of the region is known not to serve
}

// Node is a node's standing in its region. A node calls Open, OpenReplicas and Connect, in this order. Then it runs Enter,
// Announce and CountStarts side by side.
type Node struct {
	o          Options
	host       *group.Host
	region     Region
	starts     atomic.Uint64 // of the data folder; see staledisk.go
	unapplied  unappliedCounts
	restored   uint64                  // index up to which shard 0 was restored
	genesis    atomic.Pointer[genesis] // what each shard's owned log begins with
	firstTable *placement.Table
	bootstrap  bootstrap
	opened     chan struct{} // has a value after a replica was opened
}

// Open reads the node's data folder, which the caller has locked, and puts it aside if it is stale. From here on the Node
// can serve as its Raft host's group.StartCounter.
func Open(ctx context.Context, o Options) (n *Node, err error) {
	n = &Node{o: o, opened: make(chan struct{}, 1)}
	if err := n.putAsideIfStale(ctx); err != nil {
		return nil, err
	}
	n.firstTable, err = firstTable(o.Config)
	if err != nil {
		return nil, err
	}
	return n, nil
}

// Connect gives the Node the parts that are built on its replicas.
func (n *Node) Connect(r Region) { n.region = r }

// FirstTable returns the placement table that the region began with. It is of no use on a node that joined.
func (n *Node) FirstTable() *placement.Table { return n.firstTable }

// Restored returns the index up to which shard 0 was restored. Up to there its placement table is of other nodes.
func (n *Node) Restored() uint64 { return n.restored }
