package replicaset

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// checkEvery is the shortest interval between checks of the placement table, which run when shard 0 changes. Some work
	// is due now and then even without a change.
	checkEvery, checkAnyway = 50 * time.Millisecond, 500 * time.Millisecond
	// leaderSilentAfter is how long nothing is heard from shard 0's leader before the other nodes are asked, and how often.
	leaderSilentAfter = 2 * time.Second
	askEvery          = time.Second
	// goneFor is how long a group must be known to be without this node before its replica is deleted.
	goneFor = time.Second
	// retryAfter is the pause between retries.
	retryAfter = 2 * time.Second
)

// reconciler keeps a node's replicas in line with the placement table.
type reconciler struct {
	*Set
	router   *router.Router
	revision uint64            // of the table that was applied
	gone     map[int]departure // groups without this node whose replicas are still here
	retry    time.Time         // nothing is opened before
	dropping []atomic.Bool     // by shard: it is being deleted
	asked    time.Time         // when the other nodes were last asked
	warned   clock.LogLimiter  // limits the log line that the node waits
}

// departure records a leader's statement that this node is no longer in its group.
type departure struct {
	index uint64
	since time.Time
}

// Reconcile opens and deletes replicas as the placement table says, until ctx ends or the node is removed from its region.
// expelled is closed when another node says that it was.
func (s *Set) Reconcile(ctx context.Context, r *router.Router, c *reassignment.Reassigner, expelled <-chan struct{}) error {
	m := &reconciler{Set: s, router: r, gone: map[int]departure{}, dropping: make([]atomic.Bool, s.o.Config.Shards)}
	for {
		changed := s.o.Local.Get(0).Reconfigured()
		table, revision, err := c.Table()
		if err != nil {
			return err
		}
		if table != nil && revision != m.revision {
			m.learnAddresses(table)
			m.revision = revision
		}
		// The local table may be an old one from the log's replay, and the node may have been added again since.
		gone := table != nil && table.Removes(s.o.Config.Node)
		if table == nil || gone || s.o.Local.Get(0).Staleness() > leaderSilentAfter {
			if asked := m.ask(ctx); asked != nil {
				newest := placement.Newer(asked, table)
				m.learnAddresses(newest)
				if err := s.o.Admission.RemovedBy(newest); err != nil {
					return err
				}
			}
		}
		if table != nil && !gone {
			m.reconcile(ctx, table)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-expelled: // by a node that may not know the newest table
			expelled = nil
			if err := s.o.Admission.RemovedBy(placement.Newer(s.o.Admission.AskTable(ctx), table)); err != nil {
				return err
			}
		case <-clock.At(checkAnyway):
			continue
		case <-changed:
		}
		if !clock.Sleep(ctx, checkEvery) { // commands may come by the hundred
			return nil
		}
	}
}

// learnAddresses records which node is where.
func (m *reconciler) learnAddresses(t *placement.Table) {
	members := lists.Map(t.Present(), func(x placement.Node) group.Member { return group.Member{ID: x.ID, Address: x.Raft} })
	m.o.Host.Learn(members, reassignment.Removed(t))
	m.router.Learn(reassignment.LayoutOf(t))
}

// ask asks the other nodes for their table, at a limited rate. In between it returns nil.
func (m *reconciler) ask(ctx context.Context) *placement.Table {
	if time.Since(m.asked) < askEvery {
		return nil
	}
	m.asked = time.Now()
	c := m.o.Config
	newest := m.o.Admission.AskTable(ctx)
	if newest == nil {
		return nil
	}
	if _, known := newest.Node(c.Node); !known && c.Join != config.JoinAuto && m.warned.Due("") {
		m.o.Logger.Warn("the region does not know this node: it waits for `watershed node add`", "node", c.Node)
	}
	return newest
}

// reconcile opens the replicas that the node is to hold, and deletes those of groups that it is no longer in.
func (m *reconciler) reconcile(ctx context.Context, t *placement.Table) {
	if time.Now().Before(m.retry) {
		return
	}
	for i := range t.Shards {
		holds, here := t.Holds(m.o.Config.Node, i), m.o.Local.Get(keyspace.ShardID(i))
		var err error
		switch {
		case m.dropping[i].Load():
		case holds && here == nil:
			if err = m.o.Open(i, nil); err == nil {
				m.o.Attach(m.o.Local.Get(keyspace.ShardID(i)))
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
func (m *reconciler) drop(id int) {
	delete(m.gone, id)
	m.dropping[id].Store(true)
	m.drops.Go(func() {
		defer m.dropping[id].Store(false)
		if err := m.Drop(id); err != nil {
			m.o.Logger.Error("a replica can't be deleted; that is done at the next start", "shard", id, "error", err)
			return
		}
		m.o.Logger.Info("replica deleted", "shard", id)
	})
}

// left reports whether a group's leader has said for a while, of one and the same configuration, that this node is not in
// it.
func (m *reconciler) left(ctx context.Context, id int) bool {
	was, known := m.gone[id]
	if known && time.Since(was.since) < goneFor {
		return false
	}
	index, out := m.o.Admission.LeftGroup(ctx, id)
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
