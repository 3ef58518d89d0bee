package admission

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/shard"
)

// With `join: auto` empty nodes can't tell a new region from one that has lost all its disks. So they tell each other that they are
// empty only after an operator has said that the region is new. The permission is kept in memory: it ends with the process.

const (
	// askRegionsEvery is the pause between two questions to a region that was not seen founded yet.
	askRegionsEvery = 2 * time.Second
	// storeWithin bounds the question whether the region has checkpoints.
	storeWithin = 10 * time.Second
)

// Found founds the region, and returns when it has a placement table. already reports that it had one before. without names
// regions that need not answer. Errors are gRPC statuses, UNAVAILABLE if waiting may help.
func (n *Node) Found(ctx context.Context, without []string) (already bool, err error) {
	c := n.o.Config
	for _, name := range without {
		if _, ok := c.Member(name); !ok || name == c.Region {
			return false, status.Errorf(codes.InvalidArgument, "--without names %.64q, which is not one of the deployment's other regions", name)
		}
	}
	if already, err = n.askFounders(ctx, false); already || err != nil {
		return already, err
	}
	if err := n.checkNew(ctx, without); err != nil {
		return false, err
	}
	n.o.Logger.Info("an operator founds the region")
	for {
		if done, _ := n.askFounders(ctx, true); done { // nodes may hold something now, and no table yet
			return false, nil
		}
		if !clock.Sleep(ctx, enterEvery) {
			return false, status.Errorf(codes.DeadlineExceeded, "the nodes of region %s have not elected a leader yet: check that they can reach each other on the Raft port", c.Region)
		}
	}
}

// askFounders asks all nodes of the configuration, and permits them to found the region if permit is set. It reports whether one of
// them has a placement table. If none has, it fails unless all of them answer and are empty.
func (n *Node) askFounders(ctx context.Context, permit bool) (founded bool, err error) {
	c := n.o.Config
	ask := func(x config.Node) (placement.Heard, error) {
		return reassignment.AskHolding(ctx, n.o.Conns, c.Deployment, nodeOf(x), permit)
	}
	var silent, holding []string
	for i, a := range workflow.Each(c.Nodes, workflow.All, ask) {
		switch {
		case a.Err != nil:
			silent = append(silent, c.Nodes[i].ID)
		case a.Value.Table:
			founded = true
		case !a.Value.Blank:
			holding = append(holding, c.Nodes[i].ID)
		}
	}
	slices.Sort(silent)
	slices.Sort(holding)
	switch {
	case founded:
		return true, nil
	case len(silent) > 0:
		return false, status.Errorf(codes.Unavailable, "can't bootstrap region %s: no response from %s. A node that does not respond may already have the region's data: start those nodes, and try again",
			c.Region, strings.Join(silent, ", "))
	case len(holding) > 0:
		return false, status.Errorf(codes.Unavailable, "region %s already has data (on %s) but no Raft leader yet: wait for the election, and try again", c.Region, strings.Join(holding, ", "))
	}
	return false, nil
}

// checkNew fails if checkpoints or other regions show that the region has existed under its member number, or can't be asked.
func (n *Node) checkNew(ctx context.Context, without []string) error {
	c := n.o.Config
	self, _ := c.Member(c.Region)
	existed := func(says string) error {
		return status.Errorf(codes.FailedPrecondition, "region %s has existed before as member %d, %s. A member number identifies a region in elections, and an empty region must not reuse one. "+
			"Restore the region under a new member number: see docs/operations/restore.md", c.Region, self.Member, says)
	}
	if n.region.Store != nil {
		within, cancel := context.WithTimeout(ctx, storeWithin)
		defer cancel()
		member, err := checkpoint.LastWriter(within, n.region.Store, c.Region)
		if err != nil {
			return status.Errorf(codes.Unavailable, "can't check whether region %s has checkpoints in the object store: %v", c.Region, err)
		}
		if member >= self.Member {
			return existed(fmt.Sprintf("or later: its checkpoints are of member %d", member))
		}
	}
	var unknown error
	for _, r := range c.Others() {
		_, met, err := n.askRegion(ctx, r)
		if met {
			return existed("says region " + r.Name)
		}
		if err != nil && !slices.Contains(without, r.Name) {
			unknown = status.Errorf(codes.Unavailable, "can't ask region %s whether region %s has existed before (%s). Start the nodes of %[1]s, or use "+
				"--without %[1]s if the deployment is new", r.Name, c.Region, status.Convert(err).Message())
		}
	}
	return unknown
}

// askRegion asks all known nodes of another region whether that is founded, and whether it has seen this one founded. It fails if
// none answers.
func (n *Node) askRegion(ctx context.Context, r config.Region) (founded, met bool, err error) {
	answered, region := false, crdt.RegionID(r.Name)
	ask := func(address string) (*peerv1.NodesResponse, error) { return n.region.Peers.Nodes(ctx, region, address) }
	for _, a := range workflow.Each(n.region.Peers.Directory.Addresses(region), workflow.All, ask) {
		answered, err = answered || a.Err == nil, cmp.Or(a.Err, err)
		founded, met = founded || a.Value.GetRevision() > 0, met || a.Value.GetMet()
	}
	if answered {
		err = nil
	}
	return founded, met, err
}

// RecordFoundedRegions records in shard 0 each other region that was seen founded, with its member number. It is a task of that shard's leader, and
// ends when all are recorded.
func (n *Node) RecordFoundedRegions(ctx context.Context) {
	for {
		unmet := slices.DeleteFunc(n.o.Config.Others(), func(r config.Region) bool {
			return n.region.Reassigner.Met(r.Name, uint32(r.Member)) || n.region.Peers.Removed(crdt.RegionID(r.Name))
		})
		if len(unmet) == 0 || !clock.Sleep(ctx, askRegionsEvery) {
			return
		}
		for _, r := range unmet {
			if founded, _, _ := n.askRegion(ctx, r); !founded {
				continue
			}
			name := reassignment.MetNote(r.Name)
			note := &shard.Note{Name: name, Revision: n.region.Router.State(0).Note(name).Revision, Value: strconv.AppendUint(nil, uint64(r.Member), 10)}
			if _, err := n.region.Router.Propose(ctx, 0, note); err != nil {
				n.o.Logger.Debug("another region is not recorded as founded yet", "region", r.Name, "error", err)
				continue
			}
			n.o.Logger.Info("another region is founded", "region", r.Name, "member", r.Member)
		}
	}
}
