package peer

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/keyspace"
)

// forwardHeader is the header of a call that a node forwards to the leader of the shard. It is for regions that can only be
// reached by one address, that of a load balancer. Where the nodes' own addresses can be reached, calls go to the leader
// directly: a call that is forwarded crosses the region's network twice.
const forwardHeader = "watershed-send-on"

// WithForwarding returns a context whose calls ask to be forwarded.
func WithForwarding(ctx context.Context, id keyspace.ShardID) context.Context {
	if outgoing, _ := metadata.FromOutgoingContext(ctx); len(outgoing.Get(forwardHeader)) > 0 {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, forwardHeader, strconv.Itoa(int(id)))
}

// ForwardedTo returns the shard to whose leader a call should be forwarded. ok is false if the receiving node should answer it.
func ForwardedTo(ctx context.Context) (id keyspace.ShardID, ok bool) {
	incoming, _ := metadata.FromIncomingContext(ctx)
	said := incoming.Get(forwardHeader)
	if len(said) != 1 {
		return 0, false
	}
	n, err := strconv.ParseUint(said[0], 10, 16)
	return keyspace.ShardID(n), err == nil
}
