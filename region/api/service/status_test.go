package service

import (
	"errors"
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
)

// Clients try again after Unavailable, so an error that only an operator can mend must have another code.
func TestErrorsOfCheckpointsAndNodesHaveTheirCodes(t *testing.T) {
	nodeStatus := clusterService{Server: new(Server)}.nodeError
	for _, c := range []struct {
		translate func(error) error
		err       error
		want      codes.Code
	}{
		{checkpointStatus, objects.ErrExists, codes.AlreadyExists},
		{checkpointStatus, objects.ErrNotFound, codes.NotFound},
		{checkpointStatus, objects.ErrDenied, codes.FailedPrecondition},
		{checkpointStatus, checkpoint.ErrForeign, codes.FailedPrecondition},
		{checkpointStatus, errors.New("connection reset"), codes.Unavailable},
		{nodeStatus, placement.ErrNode, codes.InvalidArgument},
		{nodeStatus, placement.ErrUnknown, codes.NotFound},
		{nodeStatus, placement.ErrTaken, codes.AlreadyExists},
		{nodeStatus, placement.ErrMajority, codes.FailedPrecondition},
	} {
		if got := c.translate(fmt.Errorf("wrapped: %w", c.err)); status.Code(got) != c.want {
			t.Errorf("%v becomes %v, want %v", c.err, got, c.want)
		}
		if got := c.translate(&group.NotLeaderError{}); !errors.Is(got, group.ErrNotLeader) {
			t.Errorf("a redirect to the leader becomes %v", got)
		}
	}
}

// Calls from outside must not use up the places of a region's own calls.
func TestEachKindOfCallHasItsOwnBound(t *testing.T) {
	b := newBounds(config.Limits{Calls: 1, Scans: 1, Watchers: 1}, new(limit.Set))
	seen := map[*limit.Limit]string{}
	for name, bound := range map[string]*limit.Limit{
		"a client's call":       b.unary("/watershed.v1.StateService/Get"),
		"a node's call":         b.unary("/watershed.region.v1.ShardService/Propose"),
		"a scan":                b.stream("/watershed.v1.StateService/Scan"),
		"a watch":               b.stream("/watershed.v1.StateService/Watch"),
		"a node's read":         b.stream("/watershed.region.v1.ShardService/Read"),
		"another region":        b.stream("/watershed.peer.v1.PeerService/Pull"),
		"a watch of the health": b.stream("/grpc.health.v1.Health/Watch"),
	} {
		if other, shared := seen[bound]; shared || bound == nil {
			t.Errorf("%s has no bound, or shares that of %q", name, other)
		}
		seen[bound] = name
	}
}
