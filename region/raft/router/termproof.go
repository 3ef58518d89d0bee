package router

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// termProofKey carries a group.TermProof with a call that is forwarded to a shard's leader: the node, and the term.
const termProofKey = "watershed-witness"

// AttachTermProof adds the term proof of the replica here, which may be nil, to a call for a shard that goes to another node of this region.
func AttachTermProof(ctx context.Context, here *replica.Replica) context.Context {
	if here == nil {
		return ctx
	}
	w := here.TermProof()
	if w.Term == 0 {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, termProofKey, w.Node, termProofKey, strconv.FormatUint(w.Term, 10))
}

// TermProof returns what came with a call, or the zero TermProof. It is for what that call itself reads, of the shard that it is for.
func TermProof(ctx context.Context) group.TermProof {
	incoming, _ := metadata.FromIncomingContext(ctx)
	said := incoming.Get(termProofKey)
	if len(said) != 2 {
		return group.TermProof{}
	}
	term, err := strconv.ParseUint(said[1], 10, 64)
	if err != nil {
		return group.TermProof{}
	}
	return group.TermProof{Node: said[0], Term: term}
}
