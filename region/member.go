package region

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/carrier"
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/placement"
)

const (
	// lookEvery is the shortest interval between checks of the placement table, which run when shard 0 changes. Some work
	// is due now and then even without a change.
	lookEvery, lookAnyway = 50 * time.Millisecond, 500 * time.Millisecond
	// aloneAfter is how long nothing is heard from shard 0's leader before the other nodes are asked, and how often.
	aloneAfter = 2 * time.Second
	askEvery   = time.Second
	// goneFor is how long a group must be known to be without this node before its replica is deleted.
	goneFor = time.Second
	// retryAfter is the pause between retries.
	retryAfter = 2 * time.Second
)

// membership keeps a node's replicas in line with the placement table.
type membership struct {
	*Node
	revision uint64            // of the table that was applied
	gone     map[int]departure // groups without this node whose replicas are still here
	retry    time.Time         // nothing is opened before
	dropping []atomic.Bool     // by shard: it is being deleted
	asked    time.Time         // when the other nodes were last asked
	told     clock.Seldom      // limits the log line that the node waits
}

// departure records a leader's statement that this node is no longer in its group.
type departure struct {
	index uint64
	since time.Time
}

// keep runs until ctx ends, or the node is removed from its region.
func (n *Node) keep(ctx context.Context) error {
	m := &membership{Node: n, gone: map[int]departure{}, dropping: make([]atomic.Bool, n.o.Config.Shards)}
	expelled := n.expelled
	for {
		changed := n.local.Get(0).Changed()
		table, revision, err := n.carrier.Table()
		if err != nil {
			return err
		}
		if table != nil && revision != m.revision {
			n.learn(table)
			m.revision = revision
		}
		// The local table may be an old one from the log's replay, and the node may have been added again since.
		gone := table != nil && table.Removes(n.o.Config.Node)
		if table == nil || gone || n.local.Get(0).Staleness() > aloneAfter {
			if asked := m.ask(ctx); asked != nil {
				newest := placement.Newer(asked, table)
				n.learn(newest)
				if err := n.removedBy(newest); err != nil {
					return err
				}
			}
		}
		if table != nil && !gone {
			m.settle(ctx, table)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-expelled: // by a node that may not know the newest table
			expelled = nil
			if err := n.removedBy(placement.Newer(n.askTable(ctx), table)); err != nil {
				return err
			}
		case <-clock.At(lookAnyway):
			continue
		case <-changed:
		}
		if !clock.Sleep(ctx, lookEvery) { // commands may come by the hundred
			return nil
		}
	}
}

// learn records which node is where.
func (n *Node) learn(t *placement.Table) {
	members := lists.Map(t.Present(), func(x placement.Node) group.Member { return group.Member{ID: x.ID, Address: x.Raft} })
	n.host.Learn(members, carrier.Removed(t))
	n.env.Router.Learn(carrier.LayoutOf(t))
}

// askTable returns the newest table of the other nodes, nil if none has one.
func (n *Node) askTable(ctx context.Context) *placement.Table {
	return newestTable(ctx, n.env.Conns, n.o.Config.Deployment, slices.Collect(maps.Keys(n.others())))
}

// ask is askTable at a limited rate. In between it returns nil.
func (m *membership) ask(ctx context.Context) *placement.Table {
	if time.Since(m.asked) < askEvery {
		return nil
	}
	m.asked = time.Now()
	c := m.o.Config
	newest := m.askTable(ctx)
	if newest == nil {
		return nil
	}
	if _, known := newest.Node(c.Node); !known && c.Join != config.JoinAuto && m.told.Due("") {
		m.o.Logger.Warn("the region does not know this node: it waits for `watershed node add`", "node", c.Node)
	}
	return newest
}

// settle opens the replicas that the node is to hold, and deletes those of groups that it is no longer in.
func (m *membership) settle(ctx context.Context, t *placement.Table) {
	if time.Now().Before(m.retry) {
		return
	}
	for i := range t.Shards {
		holds, here := t.Holds(m.o.Config.Node, i), m.local.Get(keyspace.ShardID(i))
		var err error
		switch {
		case m.dropping[i].Load():
		case holds && here == nil:
			if err = m.openReplica(i, nil); err == nil {
				m.attach(m.local.Get(keyspace.ShardID(i)))
				m.o.Logger.Info("replica begun", "shard", i)
			}
		case !holds && here != nil && i != 0 && m.left(ctx, i):
			m.drop(i)
		}
		if err != nil {
			m.o.Logger.Error("a replica can't be started; retrying", "shard", i, "error", err)
			m.retry = time.Now().Add(retryAfter)
			return
		}
	}
}

// drop deletes a replica in the background, without interrupting its current readers.
func (m *membership) drop(id int) {
	delete(m.gone, id)
	m.dropping[id].Store(true)
	m.keeping.Go(func() {
		defer m.dropping[id].Store(false)
		if err := m.dropReplica(id); err != nil {
			m.o.Logger.Error("a replica can't be deleted; that is done at the next start", "shard", id, "error", err)
			return
		}
		m.o.Logger.Info("replica deleted", "shard", id)
	})
}

// left reports whether a group's leader has said for a while, of one and the same configuration, that this node is not in
// it.
func (m *membership) left(ctx context.Context, id int) bool {
	was, known := m.gone[id]
	if known && time.Since(was.since) < goneFor {
		return false
	}
	index, out := m.isOut(ctx, id)
	if !out {
		delete(m.gone, id)
		return false
	}
	if known && was.index == index {
		return true
	}
	m.gone[id] = departure{index, time.Now()}
	return false
}

// isOut asks a group's leader whether this node is out of it, by a configuration that is committed.
func (m *membership) isOut(ctx context.Context, id int) (index uint64, out bool) {
	at, err := m.seat(ctx, keyspace.ShardID(id), false)
	return at.index, err == nil && at.index > 0 && !at.member
}
