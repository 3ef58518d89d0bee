package reassignment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// askWithin bounds a request for a node's state.
	askWithin = 500 * time.Millisecond
	// slack is how many entries a member may be behind its leader and still count as caught up: a busy group has that many
	// in flight.
	slack = 256
)

// View returns this node's view of the groups that it is a member of.
func View(local *router.Local) []*regionv1.GroupView {
	var out []*regionv1.GroupView
	for _, r := range local.All() {
		v := &regionv1.GroupView{Shard: uint32(r.Shard()), Term: r.Term(), Leads: r.IsLeader(), Fenced: r.Fenced()}
		v.Commit, v.Last = r.Indexes()
		if now, err := r.Membership(); err == nil {
			v.Index = now.Index
			for _, s := range now.Seats {
				v.Seats = append(v.Seats, &regionv1.Seat{Node: s.ID, Voter: s.Voter})
			}
		}
		out = append(out, v)
	}
	return out
}

// Observe asks all nodes for their view of the region.
func (c *Reassigner) Observe(ctx context.Context, t *placement.Table) placement.Observed {
	nodes := t.Present()
	views := make([]*regionv1.ObserveResponse, len(nodes))
	up := make([]bool, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		if n.ID == c.o.Self {
			views[i], up[i] = c.OwnView(), true
			continue
		}
		asking.Go(func() { views[i], up[i] = c.ask(ctx, n) })
	}
	asking.Wait()
	byNode := map[string]*regionv1.ObserveResponse{}
	for i, n := range nodes {
		byNode[n.ID] = views[i]
	}
	c.noteIsolated(byNode)
	o := placement.Observed{Groups: make([]placement.GroupState, len(t.Shards)), Up: map[string]bool{}, Unfit: map[string]bool{}}
	leading := make([]*regionv1.GroupView, len(t.Shards))
	seen := make(map[string][]*regionv1.GroupView, len(nodes)) // by node and shard
	for i, n := range nodes {
		o.Up[n.ID] = up[i]
		o.Unfit[n.ID] = c.Isolated(n.ID) || (c.o.Unfit != nil && c.o.Unfit(n.ID))
		groups := make([]*regionv1.GroupView, len(t.Shards))
		seen[n.ID] = groups
		for _, v := range views[i].GetGroups() {
			s := int(v.GetShard())
			if s >= len(t.Shards) {
				continue
			}
			groups[s] = v
			if v.GetLeads() && (leading[s] == nil || v.GetTerm() > leading[s].GetTerm()) {
				leading[s], o.Groups[s].Leader = v, n.ID
			}
		}
	}
	for s, lead := range leading {
		if lead == nil {
			continue
		}
		g := &o.Groups[s]
		g.Index = lead.GetIndex()
		for _, seat := range lead.GetSeats() {
			var v *regionv1.GroupView
			if groups := seen[seat.GetNode()]; groups != nil {
				v = groups[s]
			}
			caught := v != nil && v.GetTerm() == lead.GetTerm() && min(v.GetLast(), v.GetCommit())+slack >= lead.GetCommit() &&
				v.GetIndex() > 0 && !v.GetFenced()
			g.Members = append(g.Members, placement.Member{ID: seat.GetNode(), Voter: seat.GetVoter(), Caught: caught})
		}
	}
	return o
}

func (c *Reassigner) ask(ctx context.Context, n placement.Node) (*regionv1.ObserveResponse, bool) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	conn, err := c.o.Conns.To(n.ID, n.GRPC)
	if err != nil {
		return nil, false
	}
	answer, err := regionv1.NewShardServiceClient(conn).Observe(ctx, &regionv1.ObserveRequest{Deployment: c.o.Deployment})
	return answer, err == nil
}

func (c *Reassigner) alterAt(ctx context.Context, leader placement.Node, s placement.Step, raft string) error {
	conn, err := c.o.Conns.To(leader.ID, leader.GRPC)
	if err != nil {
		return err
	}
	_, err = regionv1.NewShardServiceClient(conn).Alter(ctx, &regionv1.AlterRequest{
		Deployment: c.o.Deployment, Shard: uint32(s.Shard), Op: uint32(s.Op), Node: s.Node, Address: raft, Index: s.Index,
	})
	return err
}

// Alter takes a step on this node, which must lead the group. address is the Raft address of a node that is added.
func Alter(ctx context.Context, local *router.Local, s placement.Step, address string) error {
	r := local.Get(keyspace.ShardID(s.Shard))
	if r == nil {
		return &group.NotLeaderError{}
	}
	switch s.Op {
	case placement.AddNonvoter:
		return r.Alter(ctx, group.AddNonvoter, s.Node, address, s.Index)
	case placement.Promote:
		return r.Alter(ctx, group.Promote, s.Node, "", s.Index)
	case placement.Demote:
		return r.Alter(ctx, group.Demote, s.Node, "", s.Index)
	case placement.Remove:
		return r.Alter(ctx, group.Remove, s.Node, "", s.Index)
	case placement.Transfer:
		return r.TransferLeadership(ctx, s.Node)
	}
	return fmt.Errorf("%w: step %d", errStep, s.Op)
}

var errStep = errors.New("internal error: unknown kind of shard placement step")

// ReportEmpty tells a node that self holds no data of the region, and asks about that node's state. first is
// the table that self would found the region with, or nil.
func ReportEmpty(ctx context.Context, conns *router.Conns, deployment, self string, at router.Node, first *placement.Table) (placement.Heard, error) {
	answer, err := askPlacement(ctx, conns, at, &regionv1.PlacementRequest{Deployment: deployment, Blank: self})
	if err != nil {
		return placement.Heard{}, err
	}
	table := len(answer.GetTable()) > 0
	h := placement.Heard{Blank: !table && !answer.GetHolds(), Told: self != "", Data: answer.GetHolds() && !answer.GetAwaits(), Table: table}
	if table && first != nil {
		theirs, err := placement.Decode(answer.GetTable())
		h.Differs = err != nil || !slices.EqualFunc(theirs.Shards, first.Shards, slices.Equal)
	}
	return h, nil
}

// AskTable returns the table of a node, or nil if it has none.
func AskTable(ctx context.Context, conns *router.Conns, deployment string, at router.Node) (*placement.Table, error) {
	answer, err := askPlacement(ctx, conns, at, &regionv1.PlacementRequest{Deployment: deployment})
	if err != nil || len(answer.GetTable()) == 0 {
		return nil, err
	}
	return placement.Decode(answer.GetTable())
}

// AskGenesis asks a node what the region's shards began with; nil if it holds nothing, or runs an older build.
func AskGenesis(ctx context.Context, conns *router.Conns, deployment string, at router.Node) ([]byte, error) {
	answer, err := askPlacement(ctx, conns, at, &regionv1.PlacementRequest{Deployment: deployment})
	return answer.GetFounded(), err
}

// askPlacement asks a node what it knows of its region.
func askPlacement(ctx context.Context, conns *router.Conns, at router.Node, in *regionv1.PlacementRequest) (*regionv1.PlacementResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	conn, err := conns.To(at.ID, at.GRPC)
	if err != nil {
		return nil, err
	}
	return regionv1.NewShardServiceClient(conn).Placement(ctx, in)
}
