package admission

import (
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
)

// firstTable returns the placement table that the region begins with, the same on every node that founds it.
func firstTable(c config.Config) (*placement.Table, error) {
	var nodes []placement.Node
	for _, n := range c.Known() {
		nodes = append(nodes, placement.Node{ID: n.ID, Raft: n.Raft, GRPC: n.GRPC, HTTP: n.HTTP, Zone: n.Zone, Weight: max(n.Weight, 1)})
	}
	return placement.Found(nodes, c.Shards, c.Replication)
}

// firstConfiguration returns the first configuration of a shard's group.
func firstConfiguration(t *placement.Table, shard int) []group.Seat {
	var out []group.Seat
	for _, n := range t.Nodes {
		if voter := slices.Contains(t.Shards[shard], n.ID); voter || t.Holds(n.ID, shard) {
			out = append(out, group.Seat{Member: group.Member{ID: n.ID, Address: n.Raft}, Voter: voter})
		}
	}
	return out
}

// OpenReplicas starts, by open, the replicas that this node holds, several at once: each may have some log to replay. A node that
// founds the region begins with its share of it, one that joins with shard 0, which tells it of the others. open gets a
// group's first configuration if the node founds it.
func (n *Node) OpenReplicas(host *group.Host, open func(shard int, first []group.Seat) error) error {
	n.host = host
	c := n.o.Config
	begun, err := datadir.Begun(c.Data)
	if err != nil {
		return err
	}
	mark, err := datadir.ReadRestore(c.Data)
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	fresh, decided := !begun, datadir.Founding(c.Data)
	founds := fresh && !c.Joins()
	if founds && !decided && mark == nil && (len(c.Nodes) > 1 || c.Join == config.JoinAuto) { // a restored node knows that the region is new
		if err := n.bootstrap.start(c); err != nil {
			return err
		}
	}
	if decided {
		host.MarkFounder()
	}
	if err := n.seed(); err != nil {
		return err
	}
	began, err := loadGenesis(c, fresh && !decided)
	if err != nil {
		return err
	}
	n.genesis.Store(began)
	if !fresh {
		n.restored, err = datadir.RestoredIndex(c.Data)
		if err != nil {
			return err
		}
	} else if mark != nil {
		n.restored = mark.Indexes[0]
	}
	var opening errgroup.Group
	opening.SetLimit(4)
	for i := range c.Shards {
		var first []group.Seat
		switch {
		case founds:
			if !n.firstTable.Holds(c.Node, i) {
				continue
			}
			if !n.bootstrap.pending() {
				first = firstConfiguration(n.firstTable, i)
			}
		case i != 0:
			if _, err := os.Stat(datadir.Shard(n.o.Config.Data, i)); err != nil {
				continue
			}
		}
		opening.Go(func() error { return open(i, first) })
	}
	if err := opening.Wait(); err != nil {
		return err
	}
	if fresh && !n.bootstrap.pending() {
		if err := datadir.MarkBegun(c.Data, n.restored); err != nil {
			return err
		}
	}
	return n.endRestore()
}
