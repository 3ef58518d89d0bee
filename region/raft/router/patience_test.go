package router

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// A node without a replica reads a shard of the nodes a and b. It asks a first, and b responds at once if it leads.
func TestAReadWaitsForAShardThatIsBusyAndNotForOneWithoutALeader(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		takes     time.Duration // a's response
		aUntil    time.Duration // a is heard to lead
		bFrom     time.Duration // b leads
		dead      bool          // a seems dead
		deadline  time.Duration // the caller's
		ends      time.Duration // the read
		triesAtA  int
		failsWith error
	}{
		"a is busy":                     {takes: 25 * time.Second, aUntil: never, bFrom: never, ends: 25 * time.Second, triesAtA: 1},
		"a is too busy":                 {takes: never, aUntil: never, bFrom: never, ends: BusyWithin, triesAtA: 1, failsWith: errBusy},
		"the caller has less time":      {takes: never, aUntil: never, bFrom: never, deadline: 7 * time.Second, ends: 7 * time.Second, triesAtA: 1, failsWith: group.ErrUnavailable},
		"a is frozen":                   {takes: never, ends: attempt, triesAtA: 1},
		"a seems dead":                  {takes: never, aUntil: time.Second, dead: true, ends: attemptDead, triesAtA: 1},
		"a freezes while it is busy":    {takes: never, aUntil: 9 * time.Second, bFrom: 9 * time.Second, ends: 9 * time.Second, triesAtA: 1},
		"b is elected after a pause":    {takes: never, aUntil: 7 * time.Second, bFrom: 9 * time.Second, ends: 10 * time.Second, triesAtA: 2},
		"a is frozen, and b can't lead": {takes: never, bFrom: never, ends: 4 * time.Second, triesAtA: 2, failsWith: group.ErrUnavailable},
		"a freezes, and b can't lead":   {takes: never, aUntil: 10 * time.Second, bFrom: never, ends: 14*time.Second - checkEvery, triesAtA: 3, failsWith: group.ErrUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r := routerOfTwo(t, func(node string) bool { return c.dead && node == "a" }, func(keyspace.ShardID) string {
				switch now := time.Since(began); {
				case now < c.aUntil:
					return "a"
				case now >= c.bFrom:
					return "b"
				}
				return ""
			})
			ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(c.deadline, never))
			defer cancel()
			triesAtA := 0
			err := r.ReadAtLeader(ctx, 0, 4*time.Second, func(ctx context.Context, _ *replica.Replica, there *grpc.ClientConn) error {
				switch {
				case strings.HasSuffix(there.Target(), "/a"):
					triesAtA++
					clock.Sleep(ctx, c.takes)
					return status.FromContextError(ctx.Err()).Err()
				case time.Since(began) < c.bFrom:
					return r.Status(&group.NotLeaderError{})
				}
				return nil
			})
			took := time.Since(began)
			if took < c.ends || took > c.ends+lastPause || triesAtA != c.triesAtA || !errors.Is(err, c.failsWith) {
				t.Errorf("%s: after %v and %d tries at a: %v", name, took, triesAtA, err)
			}
		})
	}
}

// The last try is cut off when the time is over. That must not hide why the leader has refused the others.
func TestAReadThatIsAlwaysRefusedSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := routerOfTwo(t, nil, func(keyspace.ShardID) string { return "a" })
		err := r.ReadAtLeader(t.Context(), 0, 4*time.Second, func(ctx context.Context, _ *replica.Replica, _ *grpc.ClientConn) error {
			if !clock.Sleep(ctx, 2*time.Second) {
				return status.FromContextError(ctx.Err()).Err()
			}
			return status.Error(codes.Unavailable, "no rows yet")
		})
		if !errors.Is(err, group.ErrUnavailable) || !strings.Contains(err.Error(), "no rows yet") {
			t.Error(err)
		}
	})
}

// routerOfTwo returns the Router of a node that lacks the only shard, which a and b hold. Its connections are never used.
func routerOfTwo(t *testing.T, dead func(string) bool, leader func(keyspace.ShardID) string) *Router {
	conns := NewConns()
	t.Cleanup(func() { conns.Close() })
	return New(Options{
		Self: "c", Local: NewLocal(1), Conns: conns, Dead: dead, ProbedLeader: leader,
		Layout: Layout{Nodes: []Node{{ID: "a", GRPC: "a"}, {ID: "b", GRPC: "b"}}, Holders: [][]string{{"a", "b"}}},
	})
}
