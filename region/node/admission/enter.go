package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/replica"
)

const (
	// enterEvery is the initial pause between an empty node's requests, and enterMaxPause the pause during a long wait.
	// enterWarnAfter is when the node first logs whom it waits for.
	enterEvery, enterMaxPause = 50 * time.Millisecond, time.Second
	enterWarnAfter            = 10 * time.Second
	// admitAtOnce is how many shards' leaders are asked at a time.
	admitAtOnce = 4
	// observeWithin is how long a node may take to say which groups it leads, before another one is asked.
	observeWithin = 500 * time.Millisecond
)

// bootstrap tracks how a node with empty replicas enters its region. A replica joins its group only once it is known that
// nothing was forgotten, or that the group doesn't count on it. placement.Enter decides.
type bootstrap struct {
	mu            sync.Mutex
	dir           string                     // the data directory
	answers       map[string]placement.Heard // by node; nil if the node has come in
	needsOperator bool                       // no operator has permitted founding the region yet; see found.go
}

// start makes a node without data wait until it may enter the region.
func (e *bootstrap) start(c config.Config) error {
	empty, err := datadir.ReadSeenEmpty(c.Data)
	if err != nil {
		return err
	}
	e.dir = c.Data
	e.answers, e.needsOperator = map[string]placement.Heard{}, c.Join == config.JoinAuto
	for _, x := range c.Nodes {
		if x.ID != c.Node {
			e.answers[x.ID] = placement.Heard{Blank: slices.Contains(empty, x.ID)}
		}
	}
	return nil
}

// record notes what was heard from a node. That it is empty goes to disk: once it has founded the region, it can't say so again.
func (e *bootstrap) record(node string, h placement.Heard) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	was, ok := e.answers[node]
	if !ok {
		return nil
	}
	if h.Blank && !was.Blank {
		empty := lists.Filter(lists.SortedKeys(e.answers), func(id string) bool { return id == node || e.answers[id].Blank })
		if err := datadir.WriteSeenEmpty(e.dir, empty); err != nil {
			return err
		}
	}
	e.answers[node] = was.With(h)
	if e.answers[node].WentAhead() { // so an operator has permitted it, before this node restarted
		e.needsOperator = false
	}
	return nil
}

// pending reports whether the node has yet to come in.
func (e *bootstrap) pending() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.answers != nil
}

// awaitsOperator reports whether the node waits for an operator to found the region. With permit it ends that wait.
func (e *bootstrap) awaitsOperator(permit bool) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.needsOperator = e.needsOperator && !permit
	return e.needsOperator
}

// decide returns what follows from what was heard, and the nodes that have not answered.
func (e *bootstrap) decide(held bool) (way placement.Way, silent []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var others []placement.Heard
	for node, h := range e.answers {
		if others = append(others, h); !h.Agrees() {
			silent = append(silent, node)
		}
	}
	slices.Sort(silent)
	if held {
		others = append(others, placement.Heard{}) // the operator counts as one more who has to answer
	}
	return placement.Enter(others), silent
}

func (e *bootstrap) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.answers, e.needsOperator = nil, false
}

// RecordEmpty stores that the named node, if any, is empty.
func (n *Node) RecordEmpty(other string) error {
	return n.bootstrap.record(other, placement.Heard{Blank: true})
}

// HasData reports whether this node holds anything from a leader of any shard.
func (n *Node) HasData() bool {
	return slices.ContainsFunc(n.o.Local.All(), func(r *replica.Replica) bool { return !r.AwaitsAdmission() && !r.Status().Empty })
}

// awaitsOperator is what an empty node with `join: auto` says until it has found its region.
const awaitsOperator = "the node holds nothing, and waits for a node that has the region's data; if the region is new, run `watershed region found`"

// Waiting says what an empty node waits for before it may enter the region, "" once it has.
func (n *Node) Waiting() string {
	if n.bootstrap.awaitsOperator(false) {
		return awaitsOperator
	}
	if n.bootstrap.pending() {
		_, silent := n.bootstrap.decide(false)
		return "the node holds nothing, and waits for others to say whether the region is new: " + strings.Join(silent, ", ")
	}
	return ""
}

// AwaitsOperator reports whether the node waits for an operator to found the region. With permit it ends that wait.
func (n *Node) AwaitsOperator(permit bool) bool { return n.bootstrap.awaitsOperator(permit) }

// ReplicaOpened tells Enter of one more replica.
func (n *Node) ReplicaOpened() {
	clock.Wake(n.opened)
}

// Enter lets the node's replicas join their groups as soon as they may, until ctx ends.
func (n *Node) Enter(ctx context.Context) error {
	if n.bootstrap.pending() {
		if err := n.discover(ctx); err != nil || ctx.Err() != nil {
			return err
		}
	}
	known := false // what the region's shards began with
	var warned clock.LogLimiter
	for pause := enterEvery; ; {
		waiting := slices.DeleteFunc(n.o.Local.All(), func(r *replica.Replica) bool { return !r.AwaitsAdmission() })
		var err error
		if len(waiting) > 0 && !known {
			known, err = n.learnGenesis(ctx)
		}
		if err == nil {
			err = n.admitAll(ctx, waiting)
		}
		if errors.Is(err, ErrDuplicate) && warned.Due("") {
			n.o.Logger.Warn("the node stays out of its region", "error", err)
		}
		if err != nil {
			n.o.Logger.Debug("a replica waits until its group does not count on what it may have forgotten", "error", err)
			pause = min(2*pause, enterMaxPause)
		} else {
			pause = enterEvery
		}
		again := time.After(pause)
		if len(waiting) == 0 {
			again = nil // there is nothing to do before one more replica is opened
		}
		select {
		case <-ctx.Done():
			return nil
		case <-n.opened:
		case <-again:
		}
	}
}

// admitAll admits every empty replica that may join its group.
func (n *Node) admitAll(ctx context.Context, waiting []*replica.Replica) error {
	var asking errgroup.Group
	asking.SetLimit(admitAtOnce)
	for _, r := range waiting {
		asking.Go(func() error { return n.Admit(ctx, r) })
	}
	return asking.Wait()
}

// discover returns when this node has founded the region with the others, or the region is there already.
func (n *Node) discover(ctx context.Context) error {
	c := n.o.Config
	began, told := time.Now(), time.Duration(0)
	for {
		held, blank := n.bootstrap.awaitsOperator(false), c.Node
		if held {
			blank = "" // others must not count on this node yet
		}
		var asking errgroup.Group
		for _, x := range c.Nodes {
			if x.ID == c.Node {
				continue
			}
			asking.Go(func() error {
				if h, err := reassignment.ReportEmpty(ctx, n.o.Conns, c.Deployment, blank, nodeOf(x), n.firstTable); err == nil {
					return n.bootstrap.record(x.ID, h)
				}
				return nil // it is asked again
			})
		}
		if err := asking.Wait(); err != nil {
			return err
		}
		way, silent := n.bootstrap.decide(held)
		if way != placement.Waits {
			return n.foundOrJoin(way)
		}
		switch running := time.Since(began); {
		case held && (told == 0 || running > told+time.Minute):
			told = running
			n.o.Logger.Info(awaitsOperator)
		case !held && running > told+enterWarnAfter:
			told = running
			n.o.Logger.Warn("the node holds nothing, and waits for others to say whether the region is new; one that does not come has to be "+
				"left out of `nodes`", "silent", strings.Join(silent, ", "))
		}
		if !clock.Sleep(ctx, enterEvery) {
			return nil
		}
	}
}

// foundOrJoin enters the region in the way that was decided.
func (n *Node) foundOrJoin(way placement.Way) error {
	c := n.o.Config
	if way == placement.Founds {
		if err := datadir.MarkFounding(c.Data); err != nil {
			return err
		}
		n.host.MarkFounder()
		for _, r := range n.o.Local.All() {
			if err := r.Begin(firstConfiguration(n.firstTable, int(r.Shard()))); err != nil {
				return err
			}
		}
	} else {
		n.o.Logger.Warn("the region knows this node, whose data folder is empty: it fetches everything from the others, and has no vote until then",
			"node", c.Node)
	}
	if err := datadir.MarkBegun(c.Data, n.restored); err != nil {
		return err
	}
	n.bootstrap.end()
	return nil
}

// Admit lets an empty replica join its group, if the leader says that this node has no vote there. If it has one, the
// leader is asked to remove it. The placement table restores the vote once the replica has caught up.
func (n *Node) Admit(ctx context.Context, r *replica.Replica) error {
	if n.hasDuplicate(ctx, r.Shard()) {
		return fmt.Errorf("shard %d: %w", r.Shard(), ErrDuplicate)
	}
	seat, err := n.askMembership(ctx, r.Shard(), true)
	if err != nil {
		return err
	}
	if seat.index == 0 || seat.voter {
		return fmt.Errorf("shard %d: %w", r.Shard(), errStillVoter)
	}
	if err := n.adoptGenesis(r); err != nil {
		return err
	}
	return r.Admit()
}

var (
	errStillVoter = errors.New("this node's replica has no data, so it can't join its Raft group as a voter. The replica joins automatically once the leader confirms that this node is a non-voter")
	// ErrDuplicate says that a replica stays out, because a second process runs under this node's name.
	ErrDuplicate = errors.New("another process answers at this node's address, and has data: check that two nodes do not use the same configuration")
)

// hasDuplicate reports whether whoever answers to this node's name and address is a member of a shard's group. It is asked for replicas that hold
// nothing here, so that is another process, whose vote this one must not take.
func (n *Node) hasDuplicate(ctx context.Context, id keyspace.ShardID) bool {
	c := n.o.Config
	table, _, _ := n.region.Reassigner.Table()
	if table == nil {
		table = n.AskTable(ctx)
	}
	if table == nil {
		return false
	}
	self, known := table.Node(c.Node)
	if !known {
		return false
	}
	conn, err := n.o.Conns.To(self.ID, self.GRPC)
	if err != nil {
		return false
	}
	// A slow answer must not pass for none. An address that is gone refuses at once, or delays the node's entry by this much.
	ctx, cancel := context.WithTimeout(ctx, 5*observeWithin)
	defer cancel()
	view, _ := regionv1.NewShardServiceClient(conn).Observe(ctx, &regionv1.ObserveRequest{Deployment: c.Deployment})
	return slices.ContainsFunc(view.GetGroups(), func(g *regionv1.GroupView) bool { return g.GetShard() == uint32(id) && g.GetLast() > 0 })
}
