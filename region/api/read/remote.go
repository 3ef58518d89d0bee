package read

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
)

// readRemote passes on the answer of any node that holds the shard.
func (s *Server) readRemote(ctx context.Context, id keyspace.ShardID, q *query, out func(part) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stream grpc.ServerStreamingClient[regionv1.ReadResponse]
	var first *regionv1.ReadResponse
	err := s.AtHolder(id, func(_ router.Node, there *grpc.ClientConn) (err error) {
		stream, err = regionv1.NewShardServiceClient(there).Read(ctx, &regionv1.ReadRequest{Deployment: s.o.Deployment, Shard: uint32(id), Scan: q.forwarded()}, answer.TakesAny)
		if err == nil {
			first, err = stream.Recv()
		}
		return err
	})
	if err != nil {
		return s.o.Router.Status(err)
	}
	return q.relay(stream, first, out)
}

// onlyShards is the header of a watch that another node of this region relays. It lists the shards to watch.
const onlyShards = "watershed-shards"

// relayed returns the shards of a relayed watch, or nil for a client's watch.
func relayed(ctx context.Context) ([]keyspace.ShardID, error) {
	incoming, _ := metadata.FromIncomingContext(ctx)
	var out []keyspace.ShardID
	for _, v := range incoming.Get(onlyShards) {
		n, err := strconv.ParseUint(v, 10, 16)
		if err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "the gRPC header %s has the value %q, which is not a valid shard number. Only nodes set that header: a client must leave it out", onlyShards, v)
		}
		out = append(out, keyspace.ShardID(n))
	}
	return out, nil
}

// beginWithin is how long a holder of a shard may take to begin a watch before the next one is asked, so that a hanging node
// does not hold up clients.
const beginWithin = time.Second

// watchRemote relays the watch of one shard from a node that holds it. It relays every change after it has sent to begun,
// which has room for that.
func (s *Server) watchRemote(ctx context.Context, id keyspace.ShardID, in *watershedv1.WatchRequest, begun chan<- struct{},
	send func(m any) error,
) error {
	stream, err := s.beginRemote(ctx, id, in)
	if err != nil {
		return s.o.Router.Status(err)
	}
	begun <- struct{}{}
	for {
		m, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			err = fmt.Errorf("%w: the watch of shard %d ended on the node that served it: start the watch again", group.ErrUnavailable, id)
			fallthrough
		case err != nil: // nobody knows which changes were missed, so the client begins again
			return s.o.Router.Status(err)
		}
		if err := send(m); err != nil {
			return err
		}
	}
}

// beginRemote makes a node that holds a shard watch it until ctx ends.
func (s *Server) beginRemote(ctx context.Context, id keyspace.ShardID, in *watershedv1.WatchRequest,
) (stream grpc.ServerStreamingClient[watershedv1.WatchResponse], err error) {
	ctx = metadata.AppendToOutgoingContext(ctx, onlyShards, strconv.Itoa(int(id)))
	err = s.AtHolder(id, func(n router.Node, there *grpc.ClientConn) (err error) {
		watching, cancel := context.WithCancel(ctx)
		slow := time.AfterFunc(beginWithin, cancel)
		stream, err = watershedv1.NewStateServiceClient(there).Watch(watching, in, answer.TakesAny)
		var first *watershedv1.WatchResponse
		if err == nil {
			first, err = stream.Recv() // the columns: the watch has begun
		}
		if err == nil && in.GetSnapshot() && !first.GetSnapshot() {
			err = status.Errorf(codes.Unavailable, "node %s has shard %d, and its build can't begin a watch with all rows: upgrade it", n.ID, id)
		}
		if !slow.Stop() {
			err = status.Errorf(codes.Unavailable, "node %s did not start watching shard %d in time: try again", n.ID, id)
		}
		if err != nil {
			cancel()
		}
		return err
	})
	return stream, err
}

// contains reports whether a watch includes a shard. A client's watch includes all.
func contains(only []keyspace.ShardID, id keyspace.ShardID) bool {
	return only == nil || slices.Contains(only, id)
}

// AtHolder calls call with connections to the nodes that hold a replica of a shard, one after the other, until one answers.
func (s *Server) AtHolder(id keyspace.ShardID, call func(n router.Node, there *grpc.ClientConn) error) error {
	err := s.o.Router.Elsewhere(id)
	for _, n := range s.o.Router.Holders(id) {
		conn, e := s.o.Conns.To(n.ID, n.GRPC)
		if err = e; err != nil {
			continue
		}
		if err = call(n, conn); !router.Temporary(err) {
			break
		}
	}
	return err
}
