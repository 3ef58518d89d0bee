package group

import (
	"time"

	"github.com/hashicorp/raft"
)

// ApplySlack lengthens Raft's timeouts in all groups by Config.Slack. The caller repeats it many times within a lease while there is any
// slack, and once more afterwards.
func (h *Host) ApplySlack() {
	slack := h.cfg.Slack.Get()
	for _, g := range h.Groups() {
		g.applySlack(slack)
	}
}

func (g *Group) applySlack(slack time.Duration) {
	switch leader, _ := g.raft.LeaderWithID(); {
	case g.raft.State() == raft.Leader:
		g.transport.ExtendLease(time.Now(), slack)
		slack = 0 // a leader derives the interval of its heartbeats from their timeout
	case leader == "":
		slack = 0 // there is no leader to keep, and only these timers end some failed elections
	}
	g.reloading.Lock()
	defer g.reloading.Unlock()
	cfg := g.raft.ReloadableConfig()
	if cfg.HeartbeatTimeout == g.host.cfg.HeartbeatTimeout+slack {
		return
	}
	cfg.HeartbeatTimeout, cfg.ElectionTimeout = g.host.cfg.HeartbeatTimeout+slack, g.host.cfg.ElectionTimeout+slack
	if err := g.raft.ReloadConfig(cfg); err != nil {
		g.logger.Warn("Raft's timeouts can't be adapted to the load", "error", err)
	}
}
