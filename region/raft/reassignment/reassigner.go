package reassignment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// Note is the name of shard 0's note that holds the placement table.
const Note = "placement"

const (
	// atOnce is how many replicas a node sends or takes at a time; see placement.Table.Next.
	atOnce = 2
	// busy and calm are the intervals between checks, with and without a plan in progress.
	busy = 50 * time.Millisecond
	calm = time.Second
	// stepWithin bounds one step, and writeWithin the write of a table.
	stepWithin  = 3 * time.Second
	writeWithin = 3 * time.Second
)

// ErrBusy says that concurrent changes to the table kept getting in the way.
var ErrBusy = errors.New("the shard placement table kept changing concurrently: try again")

// Options says what a Reassigner works with.
type Options struct {
	Deployment string
	Self       string // this node's id
	Router     *router.Router
	Conns      *router.Conns // not closed here
	// Founding is the table that a region without one begins with; nil on a node that did not found it.
	Founding *placement.Table
	// Found, if set, is called before the first table of a new region is written, and an error from it delays the write.
	Found func(ctx context.Context) error
	// Restored is the index of shard 0 that a restored region began at, else 0: a table written at or before that index
	// describes the region's former nodes.
	Restored uint64
	// Unfit, if set, reports whether a node lacks disk space or a link to another node, and so must not lead.
	Unfit func(node string) bool
	// Log, if set, reports whether this node certainly reaches the region's Kafka, and whether it certainly does not.
	Log    func() (reaches, lacks bool)
	Logger hclog.Logger // default: none
}

// Reassigner carries out placement plans. It is safe for concurrent use.
type Reassigner struct {
	o           Options
	interleaved atomic.Uint64 // the last revision that Interleave could not improve

	mu struct {
		sync.Mutex
		revision uint64 // of the note that table was decoded from
		table    *placement.Table
		isolated []string // as last observed
	}
}

// New returns a Reassigner.
func New(o Options) *Reassigner {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	return &Reassigner{o: o}
}

// Table returns the region's table as this node has it, and its revision; nil if there is none yet.
func (c *Reassigner) Table() (*placement.Table, uint64, error) {
	kept := c.o.Router.State(0).Note(Note)
	c.mu.Lock()
	defer c.mu.Unlock()
	if kept.Index <= c.o.Restored {
		return nil, kept.Revision, nil
	}
	if c.mu.revision != kept.Revision {
		table, err := placement.Decode(kept.Value)
		if err != nil {
			return nil, 0, err
		}
		c.mu.revision, c.mu.table = kept.Revision, table
	}
	return c.mu.table, c.mu.revision, nil
}

// write replaces the table, if it still has the given revision; else it returns false.
func (c *Reassigner) write(ctx context.Context, t *placement.Table, revision uint64) (bool, error) {
	value, err := t.Encode()
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	result, err := c.o.Router.Propose(ctx, 0, &shard.Note{Name: Note, Revision: revision, Value: value})
	switch {
	case err != nil:
		return false, err
	case result.Code.Accepted():
		return true, nil
	case result.Code == shard.Refused:
		return false, nil
	}
	return false, fmt.Errorf("can't store the new assignment of shards to nodes, so the current one stays in use: the write was rejected with the code %v: %s", result.Code, result.Reason)
}

// Change replaces the table with the result of change, which gets the table and the region's observed state. The new table
// is stored when Change returns. It is for the leader of shard 0; elsewhere it fails with group.ErrNotLeader.
func (c *Reassigner) Change(ctx context.Context, change func(*placement.Table, placement.Observed) (*placement.Table, error)) (
	*placement.Table, error,
) {
	here := c.o.Router.Replica(0)
	for range 5 {
		if err := here.Linearizable(ctx); err != nil {
			return nil, err
		}
		table, revision, err := c.Table()
		if err != nil {
			return nil, err
		}
		if table == nil {
			return nil, fmt.Errorf("%w: the region has not assigned its shards to nodes yet, which it does when it first starts: try again", group.ErrUnavailable)
		}
		next, err := change(table, c.Observe(ctx, table))
		if err != nil || next == table {
			return next, err
		}
		done, err := c.write(ctx, next, revision)
		if err != nil {
			return nil, err
		}
		if done {
			c.o.Logger.Info("placement", "plan", next.Plan, "reason", next.Reason)
			return next, nil
		}
	}
	return nil, fmt.Errorf("%w: %w", group.ErrUnavailable, ErrBusy)
}

// Run carries out plans until ctx ends: it is a task of shard 0's leader. A new leader continues from the table and the
// groups.
func (c *Reassigner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		pause, err := c.reconcile(ctx)
		if err != nil && ctx.Err() == nil {
			c.o.Logger.Warn("a placement plan is held up; trying again", "error", err)
			pause = calm
		}
		changed := c.o.Router.Replica(0).Reconfigured()
		if pause == calm { // a table that was just written wakes it
			_, revision, _ := c.Table()
			c.awaitTable(ctx, changed, revision)
			continue
		}
		clock.Sleep(ctx, pause)
	}
}

// awaitTable waits for a new table or a reason to change it, but no longer than calm.
func (c *Reassigner) awaitTable(ctx context.Context, changed <-chan struct{}, revision uint64) {
	enough := time.NewTimer(calm)
	defer enough.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-enough.C:
			return
		case <-changed:
		}
		changed = c.o.Router.Replica(0).Reconfigured()
		if c.o.Router.State(0).Note(Note).Revision != revision || c.mustInterleave(revision) {
			return
		}
	}
}

// reconcile takes the steps that are due. It returns how long to wait before the next check.
func (c *Reassigner) reconcile(ctx context.Context) (time.Duration, error) {
	table, revision, err := c.Table()
	if err != nil {
		return calm, err
	}
	if table == nil {
		if c.o.Founding == nil {
			return calm, nil
		}
		if revision == 0 && c.o.Found != nil {
			if err := c.o.Found(ctx); err != nil {
				return busy, err
			}
		}
		_, err := c.write(ctx, c.o.Founding, revision)
		return busy, err
	}
	pause := calm
	if table.Done < table.Plan || slices.ContainsFunc(table.Nodes, func(n placement.Node) bool {
		return n.State == placement.Joining || n.State == placement.Draining && n.Leave
	}) {
		pause = busy
	}
	now := c.Observe(ctx, table)
	if next := table.Turn(now); next != nil {
		_, err := c.write(ctx, next, revision)
		return busy, err
	}
	if table.Done == table.Plan && c.mustInterleave(revision) {
		if next := table.Interleave(); next != nil {
			_, err := c.write(ctx, next, revision)
			return busy, err
		}
		c.interleaved.Store(revision)
	}
	for _, s := range table.Next(now, atOnce) {
		if err := c.step(ctx, table, now, s); err != nil {
			return pause, fmt.Errorf("%v: %w", s, err)
		}
		pause = busy
	}
	return pause, nil
}

// mustInterleave reports whether a job runs on a range of the shards, and a revision of the table has yet to be checked for that.
func (c *Reassigner) mustInterleave(revision uint64) bool {
	return c.interleaved.Load() != revision && slices.ContainsFunc(c.o.Router.State(0).Generations(), func(g *shard.Generation) bool { return g.Shards.Narrow() })
}

// step asks a group's leader to make a change.
func (c *Reassigner) step(ctx context.Context, t *placement.Table, o placement.Observed, s placement.Step) error {
	ctx, cancel := context.WithTimeout(ctx, stepWithin)
	defer cancel()
	leader, _ := t.Node(o.Groups[s.Shard].Leader)
	node, _ := t.Node(s.Node)
	c.o.Logger.Info("placement step", "shard", s.Shard, "step", s.Op.String(), "node", s.Node, "leader", leader.ID)
	if leader.ID == c.o.Self {
		return Alter(ctx, c.o.Router.Local(), s, node.Raft)
	}
	err := c.alterAt(ctx, leader, s, node.Raft)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// Removed lists the nodes that were removed from the region.
func Removed(t *placement.Table) []string {
	var out []string
	for _, n := range t.Nodes {
		if n.State == placement.Removed {
			out = append(out, n.ID)
		}
	}
	return out
}

// LayoutOf returns the router's view of a table.
func LayoutOf(t *placement.Table) router.Layout {
	nodes := lists.Map(t.Present(), func(n placement.Node) router.Node { return router.Node{ID: n.ID, GRPC: n.GRPC, Raft: n.Raft} })
	return router.Layout{Nodes: nodes, Holders: lists.Map(t.Shards, slices.Clone)}
}
