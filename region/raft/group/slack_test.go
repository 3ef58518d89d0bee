package group

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/base/overload"
)

func TestSlackLengthensOnlyTheTimeoutsOfFollowers(t *testing.T) {
	var slack overload.Slack
	c := newCluster(t, 3, func(cfg *Config) { cfg.Slack = &slack })
	for _, d := range []time.Duration{time.Second, 0} {
		slack.Set(d)
		c.await("the timeouts to follow the slack", func() bool {
			leader, follow := c.leader(), true
			for i, n := range c.nodes {
				n.host.ApplySlack()
				want := n.host.cfg.HeartbeatTimeout
				if i != leader {
					want += d
				}
				got := n.group.raft.ReloadableConfig()
				follow = follow && got.HeartbeatTimeout == want && got.ElectionTimeout == want
			}
			return follow
		})
		c.propose(d.String())
	}

	slack.Set(time.Hour)
	c.kill(0)
	c.kill(1)
	last := c.nodes[2]
	c.await("a member without a leader", func() bool { return last.group.raft.State() == raft.Candidate })
	last.host.ApplySlack()
	if got := last.group.raft.ReloadableConfig().ElectionTimeout; got != last.host.cfg.ElectionTimeout {
		t.Errorf("a candidate waits for %v", got)
	}
}
