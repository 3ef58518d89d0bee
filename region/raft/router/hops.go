package router

import (
	"context"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
)

const (
	// sentOn is the header that counts how often an operator's call was forwarded.
	sentOn  = "watershed-hops"
	maxHops = 4
)

// Hops returns how often nodes have forwarded the call of ctx.
func Hops(ctx context.Context) int {
	n := 0
	if v := metadata.ValueFromIncomingContext(ctx, sentOn); len(v) > 0 {
		n, _ = strconv.Atoi(v[0])
	}
	return n
}

// Hop returns the context for forwarding a call. It fails if the call was forwarded too often, but the context is valid
// even then.
func Hop(ctx context.Context) (context.Context, error) {
	n := Hops(ctx)
	ctx = metadata.AppendToOutgoingContext(ctx, sentOn, strconv.Itoa(n+1))
	if n >= maxHops {
		return ctx, WithReason(codes.Unavailable, ReasonNotBegun, "nobody knows who leads or owns the shard: the call was sent round")
	}
	return ctx, nil
}
