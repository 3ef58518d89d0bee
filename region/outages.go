package region

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/absence"
	"github.com/watershed-db/watershed/region/wan/autoflip"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// watchAbsence makes a replica, while it leads, go on without the sources that make no progress.
func (n *Node) watchAbsence(r *replica.Replica, peers *peer.Shard, flips *autoflip.Shard) {
	if n.o.Config.Witness() {
		return
	}
	o := absence.Options{
		Replica: r, Contacts: peers.Contacts, Peers: peers.Peers, Calm: peers.Calm, Logs: &n.logs, UnreachableAfter: n.o.Config.Peers.UnreachableAfter.D(),
		Logger: n.o.Logger.Named("absence").With("shard", r.Shard()),
		First:  func() *shard.State { return n.env.Router.State(0) },
		Poller: &n.poller, Liveness: n.peers.Liveness,
		Flips: flips,
	}
	r.Lead(func(ctx context.Context) { absence.Run(ctx, o) })
}

// watchLogs finds out which logs answer, and from that whether the node is stale, until ctx ends.
func (n *Node) watchLogs(ctx context.Context) {
	c := n.o.Config
	if c.Witness() {
		return
	}
	o := logwatch.Options{Self: c.RegionID(), Cluster: n.o.Parts.Ends, Read: n.readLogs, Ask: n.askAboutLogs}
	for _, r := range c.Regions {
		if !r.Witness && r.Name != c.Region {
			o.Others = append(o.Others, crdt.RegionID(r.Name))
		}
	}
	defer clock.Beside(ctx, func(ctx context.Context) { n.logs.Run(ctx, o) })()
	n.watchFreshness(ctx)
}

// readLogs returns the topics and partitions that jobs read in this region.
func (n *Node) readLogs() ([]string, []log.Partition) {
	first := n.env.Router.State(0)
	topics, partitions := map[string]bool{}, map[log.Partition]bool{}
	for _, g := range first.Generations() {
		if first.Paused(g) || g.Dormant() {
			continue
		}
		for i := range g.Plan.Sources() {
			topics[g.Plan.Sources()[i].Topic] = true
		}
		for st := range g.Sources(n.o.Config.RegionID()) {
			partitions[logwatch.PartitionOf(st.Source)] = true
		}
	}
	return slices.Collect(maps.Keys(topics)), slices.Collect(maps.Keys(partitions))
}

// askAboutLogs implements logwatch.Options.Ask.
func (n *Node) askAboutLogs(ctx context.Context, region crdt.RegionID) (*peerv1.LogsResponse, error) {
	first := n.local.Get(0)
	st := first.State()
	if st.Removed() || st.Catalog().Live() == 0 || !slices.Contains(st.Members(first.Config()), region) {
		return nil, nil
	}
	needsEnds := func(r *replica.Replica) bool { return absence.NeedsEnds(r.State(), region) }
	return n.requestLogs(ctx, region, slices.ContainsFunc(n.local.All(), needsEnds))
}

func (n *Node) requestLogs(ctx context.Context, region crdt.RegionID, ends bool) (out *peerv1.LogsResponse, err error) {
	in := &peerv1.LogsRequest{Hello: workflow.HelloOf(n.o.Config, n.o.Config.Region), Ends: ends}
	err = n.server.AtRegion(ctx, string(region), func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
		out, err = peerv1.NewPeerServiceClient(there).Logs(ctx, in)
		return err
	})
	return out, err
}

// unreadable reports whether the log of another region's source has stopped answering there.
func (n *Node) unreadable(s crdt.Source) bool {
	return s.Region != n.o.Config.RegionID() && n.logs.Of(s.Region).Silence(time.Now(), s) >= logwatch.Noticed
}

// reachesLog implements reassignment.Options.Log.
func (n *Node) reachesLog() (reaches, lacks bool) {
	report, now := n.logs.Of(n.o.Config.RegionID()), time.Now()
	reaches, _ = report.Reach(now)
	_, lacks = report.Reach(now.Add(-n.slack.Get())) // an overloaded node may be slow to read the answer
	return reaches, lacks
}
