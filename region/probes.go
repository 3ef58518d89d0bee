package region

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/probe"
)

// openProbe starts the exchange of probes with the region's other nodes, at the UDP port with the number of the Raft
// listener's.
func (n *Node) openProbe() (err error) {
	c := n.o.Config
	lost := make(chan struct{}, 1)
	o := probe.Options{
		Deployment: c.Deployment, Region: c.Region, Node: c.Node, Listen: n.host.Addr().String(),
		Peers: n.probeTargets, Groups: n.appendCandidacies, DiskState: n.disk.State, Stalled: n.host.Stalled, Campaign: n.campaign,
		Lost: func(node string) {
			n.breakConnections(node)
			clock.Wake(lost)
		},
		Overloaded: func(slack time.Duration) {
			n.slack.Set(slack)
			n.host.ApplySlack()
		},
		Ticked: n.env.Pacer.Observe, Logger: n.o.Logger.Named("probe"), Sign: n.env.Guard.Mode().DialsTLS(),
	}
	if !n.env.Guard.Mode().TakesPlain() {
		o.KeyOf = n.probeKey
	}
	n.prober, err = probe.Open(o)
	if err != nil {
		return err
	}
	n.metrics.Node.MustRegister(n.prober)
	n.stopProbing = clock.Beside(context.Background(), func(ctx context.Context) {
		stop := clock.Beside(ctx, func(ctx context.Context) { n.verifyMajorities(ctx, lost) })
		defer stop()
		n.prober.Run(ctx)
	})
	return nil
}

// verifyMajorities suspends a shard towards other regions when its leader loses the probes of a majority, until Raft confirms or ends
// the leadership. Otherwise its heartbeats would keep them waiting for the rest of its lease, although it can commit nothing.
func (n *Node) verifyMajorities(ctx context.Context, lost <-chan struct{}) {
	for clock.Await(ctx, lost) == nil {
		var checks sync.WaitGroup
		for _, g := range n.host.Groups() {
			if !g.IsLeader() {
				continue
			}
			if voters := g.Voters(); 2*len(lists.Filter(voters, n.dead)) < len(voters) {
				continue
			}
			checks.Go(func() {
				resume := n.peers.Suspend(keyspace.ShardID(g.Shard()))
				defer resume()
				_, _ = g.Linearizable(ctx) // either way, IsLeader is right again
			})
		}
		checks.Wait()
	}
}

// probeTargets lists the addresses of the region's other nodes.
func (n *Node) probeTargets() map[string]string {
	peers := map[string]string{}
	for _, m := range n.env.Router.Nodes() {
		if m.ID != n.o.Config.Node {
			peers[m.ID] = m.Raft
		}
	}
	return peers
}

// appendCandidacies appends each local group's standing in an election.
func (n *Node) appendCandidacies(out []probe.Candidacy) []probe.Candidacy {
	for _, g := range n.host.Groups() {
		s := g.Candidacy()
		out = append(out, probe.Candidacy{
			Shard: g.Shard(), Term: s.Term, LastTerm: s.LastTerm, LastIndex: s.LastIndex, Voters: s.Voters,
			Votes: s.Votes, Follows: s.Follows, Leads: s.Leads, Asks: s.Asks, Leader: s.Leader,
		})
	}
	return out
}

// campaign makes this node campaign in a shard's group.
func (n *Node) campaign(shard uint32) {
	if g := n.host.Group(shard); g != nil {
		n.o.Logger.Info("a shard's leader is silent: asking for votes", "shard", shard, "leader", g.Leader().ID)
		g.Campaign()
	}
}

// breakConnections fails the calls to a node that has gone silent, so that they don't wait for an answer.
func (n *Node) breakConnections(node string) {
	if address := n.env.Router.Address(node); address != "" {
		n.env.Conns.Break(address)
	}
}

// unfitToLead reports whether a node's leaderships should move: its disk is full, or it is cut off from another node that runs.
func (n *Node) unfitToLead(node string) bool {
	return n.lacksDiskSpace(node) || n.prober.PartlyCutOff(node)
}

// dead reports whether a node of the region is known not to serve any more.
func (n *Node) dead(node string) bool { return n.prober != nil && n.prober.Dead(node) }

// probedLeader returns the live node whose probes say that it leads a shard, or "".
func (n *Node) probedLeader(id keyspace.ShardID) string {
	if n.prober == nil {
		return ""
	}
	return n.prober.Leader(uint32(id))
}
