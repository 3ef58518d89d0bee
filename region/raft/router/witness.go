package router

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// witnessKey carries a group.Witness with a call that is forwarded to a shard's leader: the node, and the term.
const witnessKey = "watershed-witness"

// AttachWitness adds the witness of the replica here, which may be nil, to a call for a shard that goes to another node of this region.
func AttachWitness(ctx context.Context, here *replica.Replica) context.Context {
	if here == nil {
		return ctx
	}
	w := here.Witness()
	if w.Term == 0 {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, witnessKey, w.Node, witnessKey, strconv.FormatUint(w.Term, 10))
}

// Witness returns what came with a call, or the zero Witness. It is for what that call itself reads, of the shard that it is for.
func Witness(ctx context.Context) group.Witness {
	incoming, _ := metadata.FromIncomingContext(ctx)
	said := incoming.Get(witnessKey)
	if len(said) != 2 {
		return group.Witness{}
	}
	term, err := strconv.ParseUint(said[1], 10, 64)
	if err != nil {
		return group.Witness{}
	}
	return group.Witness{Node: said[0], Term: term}
}
