package admission

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// announceEvery is the pause between two tries, and announceWithin bounds one.
	announceEvery  = time.Second
	announceWithin = 5 * time.Second
)

// Announce tells the region what only this node's configuration says: its zone, and with `join: auto` that it exists. It
// returns when the placement table agrees, so an operator's later change lasts until the node's next start.
func (n *Node) Announce(ctx context.Context) {
	c := n.o.Config
	if c.Join != config.JoinAuto && c.Zone == "" {
		return
	}
	x, _ := c.Self()
	self := placement.Node{ID: x.ID, Raft: x.Raft, GRPC: x.GRPC, HTTP: x.HTTP, Zone: cmp.Or(c.Zone, x.Zone), Weight: x.Weight}
	var warned clock.LogLimiter
	for clock.Sleep(ctx, announceEvery) {
		known := false
		if table, _, _ := n.region.Reassigner.Table(); table != nil {
			var has placement.Node
			if has, known = table.Node(c.Node); has.Leave {
				continue // it may be taken back
			}
			if next, _ := table.Announce(self); next == table {
				return
			}
		}
		if n.bootstrap.pending() || !known && c.Join != config.JoinAuto {
			continue
		}
		err := n.announceAtAny(ctx, self)
		if refused(err) && warned.Due("") {
			n.o.Logger.Warn("the region does not accept this node's configuration", "reason", status.Convert(err).Message())
		}
	}
}

// refused reports whether the region has rejected the announcement.
func refused(err error) bool {
	code := status.Code(err)
	return code == codes.AlreadyExists || code == codes.InvalidArgument || code == codes.FailedPrecondition || code == codes.PermissionDenied
}

// announceAtAny asks nodes in turn until one has reached the leader of shard 0.
func (n *Node) announceAtAny(ctx context.Context, self placement.Node) error {
	in := &watershedv1.AddNodeRequest{
		Id: self.ID, Raft: self.Raft, Grpc: self.GRPC, Http: self.HTTP, Zone: self.Zone, Weight: uint32(self.Weight), BySelf: true,
	}
	at := func(node router.Node) error { return addAt(ctx, n.o.Conns, node, in) }
	others := n.others()
	if len(others) == 0 {
		return at(router.Node{ID: self.ID, GRPC: self.GRPC})
	}
	var err error
	for other := range others {
		if err = at(other); err == nil || refused(err) {
			return err
		}
	}
	return err
}

func addAt(ctx context.Context, conns *router.Conns, at router.Node, in *watershedv1.AddNodeRequest) error {
	ctx, cancel := context.WithTimeout(ctx, announceWithin)
	defer cancel()
	conn, err := conns.To(at.ID, at.GRPC)
	if err == nil {
		_, err = watershedv1.NewClusterServiceClient(conn).AddNode(ctx, in)
	}
	return err
}
