package service

import (
	"context"
	"crypto/rand"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/flow/emission"
)

// ownerRequests lets the shards of a node share their requests for a repair, since an order goes to all shards.
type ownerRequests struct {
	running singleflight.Group
	begun   atomic.Uint64 // counts the orders
}

// AskOwner implements emission.Config.AskOwner. It returns when an order that began after the call has been carried out.
func (s *Server) AskOwner(ctx context.Context, id crdt.GenerationID, outlet string) error {
	for before := s.ownerRequests.begun.Load(); ; {
		result := s.ownerRequests.running.DoChan(string(id[:])+outlet, func() (any, error) {
			number := s.ownerRequests.begun.Add(1)
			return number, s.orderRepair(ctx, id, outlet)
		})
		select {
		case <-ctx.Done():
			return ctx.Err()
		case r := <-result:
			if r.Err == nil && r.Val.(uint64) > before {
				return nil
			}
		}
	}
}

// orderRepair gives the owners of all shards an order, until each has carried it out or ctx ends.
func (s *Server) orderRepair(ctx context.Context, id crdt.GenerationID, outlet string) error {
	order := repairOrder{RepairOrder: &peerv1.RepairOrder{Id: rand.Text(), Generation: id[:], Outlets: []string{outlet}}}
	running := func(r *watershedv1.SinkRepair) bool { return r.GetState() == emission.Running }
	for {
		first := s.o.Router.Replica(0)
		out := &watershedv1.RepairResponse{}
		s.pollRepair(ctx, order, lists.Strings(first.State().Members(first.Config())), out)
		if len(out.Unchecked) == 0 && !slices.ContainsFunc(out.Sinks, running) {
			return nil
		}
		if !clock.Sleep(ctx, repairEvery) {
			return ctx.Err()
		}
	}
}
