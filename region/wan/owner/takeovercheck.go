package owner

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
)

// silenceLimit returns how long a member may be silent before it counts as lost.
func (l *leading) silenceLimit() time.Duration {
	set := l.o.Settings
	return set.ClaimAfter + 2*set.Stagger + set.Alone
}

// checkTakeover checks whether another region could take over by itself if this owner were lost now, and logs when that changes.
func (l *leading) checkTakeover(now time.Duration) {
	var lacking []crdt.RegionID
	if l.state.Phase() == election.Owning {
		lacking = l.laggingRegions(now)
	}
	if slices.Equal(lacking, l.lastLagging()) {
		return
	}
	l.lacking.Store(&lacking)
	switch {
	case len(lacking) > 0:
		l.logger.Warn("if this region were lost now, no other one could take over by itself", "not there", lacking)
	case l.state.Phase() == election.Owning:
		l.logger.Info("another region could take over again")
	}
}

// laggingRegions returns the regions that are silent or lack entries, so that no region could take over. It returns none if a takeover is never
// possible, as with two regions.
func (l *leading) laggingRegions(now time.Duration) (lacking []crdt.RegionID) {
	conf := l.state.Record.Config()
	if others := len(conf.Members) - 1; others < conf.Majority() {
		return nil
	}
	votes, copies := 0, 0
	for _, m := range conf.Members {
		if m.ID == l.state.Record.Self {
			continue
		}
		there := !m.Joining && now-max(l.heard[m.ID], l.began) <= l.silenceLimit()
		if there {
			votes++
		}
		if there && m.Role == election.Data && !m.Behind {
			copies++
		}
		if !there || m.Behind {
			lacking = append(lacking, crdt.RegionID(m.Region))
		}
	}
	if votes >= conf.Majority() && copies > 0 {
		return nil
	}
	return lacking
}

// lastLagging returns what checkTakeover found last.
func (l *leading) lastLagging() []crdt.RegionID {
	if list := l.lacking.Load(); list != nil {
		return *list
	}
	return nil
}
