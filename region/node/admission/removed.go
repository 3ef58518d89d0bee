package admission

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// ErrRemoved says that the node was removed from its region.
var ErrRemoved = errors.New("this node " + wasRemoved)

const wasRemoved = "was removed from the region, so its data is no longer used: run `watershed node add` to add it again"

// RemovedError is ErrRemoved with what AwaitReturn needs.
type RemovedError struct {
	node, region string
	plan         uint64 // of the placement table that says so
	others       []router.Node
}

func (e *RemovedError) Error() string {
	return fmt.Sprintf("node %s of %s %s", e.node, e.region, wasRemoved)
}

func (e *RemovedError) Unwrap() error { return ErrRemoved }

// RemovedBy returns a *RemovedError if a table, which may be nil, says that this node was removed.
func (n *Node) RemovedBy(t *placement.Table) error {
	c := n.o.Config
	if t == nil || !t.Removes(c.Node) {
		return nil
	}
	return &RemovedError{node: c.Node, region: c.Region, plan: t.Plan, others: slices.Collect(maps.Keys(n.others()))}
}

// newestTable returns the newest placement table of some nodes, nil if none has one.
func newestTable(ctx context.Context, conns *router.Conns, deployment string, nodes []router.Node) (newest *placement.Table) {
	for _, node := range nodes {
		if t, err := reassignment.AskTable(ctx, conns, deployment, node); err == nil {
			newest = placement.Newer(newest, t)
		}
	}
	return newest
}

// returnEvery is how often a removed node asks whether it was taken back.
const returnEvery = 2 * time.Second

// AwaitReturn waits until an operator has taken the node back. It returns false if ctx ends first.
func (e *RemovedError) AwaitReturn(ctx context.Context, conns *router.Conns, deployment string) bool {
	for clock.Sleep(ctx, returnEvery) {
		if t := newestTable(ctx, conns, deployment, e.others); t != nil && t.Plan > e.plan && !t.Removes(e.node) {
			return true
		}
	}
	return false
}
