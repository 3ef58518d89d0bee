package admission

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Rejoin does for a node that is not open yet what an operator's `node add` does, if its region has removed it. It returns when the region
// has it, or never had it, or ctx ends.
func Rejoin(ctx context.Context, c config.Config, conns *router.Conns, logger hclog.Logger) {
	nodes := lists.Map(c.Nodes, nodeOf)
	self, _ := c.Self()
	in := &watershedv1.AddNodeRequest{Id: self.ID, Raft: self.Raft, Grpc: self.GRPC, Http: self.HTTP, Zone: c.Zone}
	var warned clock.LogLimiter
	for range clock.Rounds(ctx, announceEvery) {
		switch table := newestTable(ctx, conns, c.Deployment, nodes); {
		case table == nil:
			if warned.Due("") {
				logger.Warn("the node waits for one of the nodes in its file, to learn whether it was removed")
			}
			continue
		case !table.Removes(c.Node):
			return
		}
		for _, node := range nodes {
			err := addAt(ctx, conns, node, in)
			if err == nil {
				logger.Info("the node was removed before, and joins again")
				break
			}
			if refused(err) && warned.Due("") {
				logger.Warn("the region does not take this node back", "error", err)
			}
		}
	}
}
