package service

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
)

// The functions in this file forward calls to other nodes: to a shard's leader, or to a node of another region.

// hopTo is router.Hop for a call to a shard's leader that has to be answered however often it was forwarded. While leadership
// moves, the old and the new leader may forward it to each other, and the last of them waits for the answer.
func (s *Server) hopTo(ctx context.Context, id keyspace.ShardID) (context.Context, error) {
	ctx, err := router.Hop(ctx)
	if here := s.o.Router.Replica(id); here != nil && here.IsLeader() {
		return ctx, nil
	}
	return ctx, err
}

// AtOwner calls call with the shard's owned log if this node leads the shard, and otherwise with a connection to the node of
// this region that does.
func (s *Server) AtOwner(ctx context.Context, id uint32, call func(ctx context.Context, here workflow.Owner, there grpc.ClientConnInterface) error) error {
	if int(id) >= s.o.Shards {
		return status.Errorf(codes.InvalidArgument, "there is no shard %d: the deployment has %d, numbered from 0", id, s.o.Shards)
	}
	ctx, err := s.hopTo(ctx, keyspace.ShardID(id))
	if err != nil {
		return err
	}
	err = s.o.Router.AtLeader(ctx, keyspace.ShardID(id), func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		if here == nil {
			return call(ctx, nil, there)
		}
		own := s.o.Owners.Shard(keyspace.ShardID(id))
		if own == nil { // it has just moved to another node
			return s.o.Router.Elsewhere(keyspace.ShardID(id))
		}
		return call(ctx, own, nil)
	})
	return s.ownerError(err)
}

// ownerError returns the error of an owned log, or of the search for a shard's leader, as a status.
func (s *Server) ownerError(err error) error { return s.o.Router.Status(workflow.OwnerStatus(err)) }

// AtRegion calls call with a connection to a node of another region, or with none for this region. It tries the region's nodes
// one after the other until one answers, and gives each a share of the time.
func (s *Server) AtRegion(ctx context.Context, region string, call func(ctx context.Context, there grpc.ClientConnInterface) error) error {
	if region == s.o.Region {
		return call(ctx, nil)
	}
	r, ok := s.o.Member(region)
	if !ok {
		return status.Errorf(codes.FailedPrecondition, "there is no region %.64q", region)
	}
	ctx, err := router.Hop(ctx)
	if err != nil {
		return err
	}
	err = fmt.Errorf("no node address is known for region %s: check `grpc` under `regions` in this node's configuration file", r.Name)
	addresses := s.addressesOf(r)
	if len(addresses) > 0 {
		err = fmt.Errorf("no node of region %s has responded in time: check that the region is running and reachable, and try again", r.Name)
	}
	for i, address := range addresses {
		if ctx.Err() != nil {
			return err
		}
		part := upWithin
		if deadline, ok := ctx.Deadline(); ok {
			part = max(time.Until(deadline)/time.Duration(len(addresses)-i), time.Millisecond)
		}
		part = max(part, s.o.Conns.ShortestTry(r.Name))
		conn, e := s.o.Conns.ToRegion(r.Name, address)
		if err = e; err != nil {
			continue
		}
		try, cancel := context.WithTimeout(ctx, part)
		err = call(try, conn)
		cancel()
		if err == nil || !router.Temporary(err) {
			return err
		}
	}
	return err
}

// addressesOf returns the addresses of another region's nodes.
func (s *Server) addressesOf(r config.Region) []string {
	if s.o.Addresses != nil {
		return s.o.Addresses(r.Name)
	}
	return r.GRPC
}

// CatchUp returns when this node's replica of shard 0 has applied every command acknowledged before the call.
func (s *Server) CatchUp(ctx context.Context) error {
	at, err := s.o.Router.Points(ctx, 0, crdt.GenerationID{})
	if err != nil {
		return err
	}
	return s.o.Router.Replica(0).WaitApplied(ctx, at.Index)
}

// Settled reports whether every shard of this region has reached a position of the catalog.
func (s *Server) Settled(ctx context.Context, position uint64) bool {
	catalog := s.o.Router.State(0).Catalog()
	return coordinator.Settled(catalog, s.o.Router.States()) >= position && s.settledRemote(ctx, position) >= position
}

// Room refuses an operation that would make an owner's state here grow while there is no room for it.
func (s *Server) Room(id keyspace.ShardID, op *ownedtable.Op) error {
	if r := s.o.Router.Replica(id); r != nil && op.Kind == ownedtable.Put {
		return r.Room()
	}
	return nil
}

// atCoordinatingNode calls call with the node that coordinates the region and knows about the work on sources, or with nil if that
// is this node. If no such node answers, this node answers with what it knows.
func (s *Server) atCoordinatingNode(ctx context.Context, call func(ctx context.Context, there grpc.ClientConnInterface) error) error {
	incoming, _ := metadata.FromIncomingContext(ctx)
	leader, known := s.o.Router.Leader(0)
	if s.o.Coordinator.Leading() || !known || leader.ID == s.o.Node || len(incoming.Get(forwarded)) > 0 {
		return call(ctx, nil)
	}
	conn, err := s.o.Conns.To(leader.ID, leader.GRPC)
	if err != nil {
		return call(ctx, nil)
	}
	try, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, forwarded, s.o.Node), 2*time.Second)
	defer cancel()
	if err := call(try, conn); !router.Temporary(err) {
		return err
	}
	return call(ctx, nil)
}
