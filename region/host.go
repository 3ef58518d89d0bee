package region

import (
	"net"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/raft/group"
)

// raftConfig returns what a node's configuration says of its Raft host.
func raftConfig(c config.Config, guard *access.Guard, logger hclog.Logger, fatal func(error)) group.Config {
	members := lists.Map(c.Known(), func(m config.Node) group.Member { return group.Member{ID: m.ID, Address: m.Raft} })
	return group.Config{
		Dir: filepath.Join(c.Data, datadir.RaftFolder), Deployment: c.Deployment, Region: c.Region, NodeID: c.Node, Members: members,
		Listen: c.Listen.Raft, Logger: logger, Fatal: fatal, Guard: guard.Raft, Identity: guard.Identity(),
		HeartbeatTimeout: c.Raft.Heartbeat.D(), ElectionTimeout: c.Raft.Election.D(), LeaderLeaseTimeout: c.Raft.Lease.D(),
		CommitTimeout: c.Raft.Commit.D(), ProposeTimeout: c.Raft.Propose.D(), TrailingBytes: uint64(c.Raft.LogBytes), TrailingAge: c.Store.EraseAfter.D(),
		MaxUnderWay: int64(c.Limits.UnderWay), MaxBacklog: int64(c.Limits.Backlog), LogMemory: int64(c.LogMemory()),
	}
}

// openHost starts the Raft host.
func (n *Node) openHost() (err error) {
	c := n.o.Config
	if !datadir.IsUnchecked(c.Data) { // all that it will hold comes from this build
		if err := datadir.MarkChecked(c.Data); err != nil {
			return datadir.Wrap(c.Data, err)
		}
	}
	host := raftConfig(c, n.env.Guard, n.o.Logger, n.o.Fatal)
	host.Listener, host.Starts, host.Slack, host.Memory = n.o.Listeners.Raft, n.admission, &n.slack, n.bufferMemory
	host.Expelled = func() { close(n.expelled) }
	host.Side = func(conn net.Conn) { migrate.Serve(conn, migrate.Running{Node: c.Node, Replicas: n.local.All}) }
	n.host, err = group.Open(host)
	if err != nil {
		return err
	}
	n.cache = keyspace.NewCache(int64(c.BlockCache()))
	total, most := c.ActiveTables()
	n.tables = keyspace.NewTableBudget(int64(total), int64(most))
	return nil
}
