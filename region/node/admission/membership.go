package admission

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
)

// membership is this node's place in a group, by the committed configuration at index. index is 0 if the leader did not answer.
type membership struct {
	member, voter bool
	index         uint64
}

// askMembership asks a group's leader for this node's place and, if requested, to remove its vote. Any node may lead the group:
// while it moves between nodes, its leader may not be in the table.
func (n *Node) askMembership(ctx context.Context, id keyspace.ShardID, takeVote bool) (at membership, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err = errStillVoter
	for other := range n.others() {
		var conn *grpc.ClientConn
		if conn, err = n.o.Conns.To(other.ID, other.GRPC); err == nil {
			at, err = n.askMembershipAt(ctx, regionv1.NewShardServiceClient(conn), id, takeVote)
		}
		if err == nil && at.index > 0 || ctx.Err() != nil {
			break
		}
	}
	return at, err
}

// others lists the region's other nodes, with each gRPC address that is known of them.
func (n *Node) others() map[router.Node]bool {
	c, out := n.o.Config, map[router.Node]bool{}
	for _, x := range n.region.Router.Nodes() {
		if x.ID != c.Node {
			out[router.Node{ID: x.ID, GRPC: x.GRPC}] = true
		}
	}
	for _, x := range c.Nodes {
		if x.ID != c.Node {
			out[nodeOf(x)] = true
		}
	}
	return out
}

func nodeOf(x config.Node) router.Node { return router.Node{ID: x.ID, GRPC: x.GRPC} }

// askMembershipAt is askMembership for one node: its answer has no index where it doesn't lead the group.
func (n *Node) askMembershipAt(ctx context.Context, there regionv1.ShardServiceClient, id keyspace.ShardID, takeVote bool) (at membership, err error) {
	deployment := n.o.Config.Deployment
	soon, cancel := context.WithTimeout(ctx, observeWithin)
	defer cancel()
	view, err := there.Observe(soon, &regionv1.ObserveRequest{Deployment: deployment})
	if err != nil {
		return membership{}, err
	}
	for _, g := range view.GetGroups() {
		if g.GetShard() != uint32(id) || !g.GetLeads() {
			continue
		}
		at.index = g.GetIndex()
		for _, s := range g.GetSeats() {
			if s.GetNode() == n.o.Config.Node {
				at.member, at.voter = true, s.GetVoter()
			}
		}
	}
	if at.index == 0 {
		return membership{}, nil
	}
	// Check that it still led after answering: a deposed leader may have an old configuration.
	if _, err := there.Points(ctx, &regionv1.PointsRequest{Deployment: deployment, Shard: uint32(id), Generation: make([]byte, 16)}); err != nil {
		return membership{}, err
	}
	if !at.voter || !takeVote {
		return at, nil
	}
	n.o.Logger.Info("a replica was lost: its vote is taken until it is back", "shard", id)
	_, err = there.Alter(ctx, &regionv1.AlterRequest{
		Deployment: deployment, Shard: uint32(id), Op: uint32(placement.Demote), Node: n.o.Config.Node, Index: at.index,
	})
	return at, err
}

// AskTable returns the newest table of the other nodes, nil if none has one.
func (n *Node) AskTable(ctx context.Context) *placement.Table {
	return newestTable(ctx, n.o.Conns, n.o.Config.Deployment, slices.Collect(maps.Keys(n.others())))
}

// LeftGroup asks a group's leader whether this node is out of it, by a configuration that is committed.
func (n *Node) LeftGroup(ctx context.Context, id int) (index uint64, out bool) {
	at, err := n.askMembership(ctx, keyspace.ShardID(id), false)
	return at.index, err == nil && at.index > 0 && !at.member
}
