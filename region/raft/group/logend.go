package group

import (
	"strconv"

	"github.com/hashicorp/raft"
)

// logEnd is where Raft's log ends, and the configuration that it has there, committed or not. It is immutable.
type logEnd struct {
	index, term uint64 // of the last entry, or of the snapshot where that goes further
	servers     []raft.Server
	voters      int
	isVoter     bool // this node
}

// logEnd returns the end of the log. Probes and checks of leadership need it many times a second, and Raft's GetConfiguration
// allocates a future and a channel. So it is cached for as long as the log doesn't grow.
//
// Only a fully committed log is cached: it can't be truncated, and Raft has applied its configurations. A leader extends its log before it uses
// a new configuration, so it never gets an older one from here. A follower does, until it has finished appending.
func (g *Group) logEnd() logEnd {
	index := g.raft.LastIndex()
	if end := g.committedEnd.Load(); end != nil && end.index == index {
		return *end
	}
	committed := g.raft.CommitIndex() >= index
	end := logEnd{index: index, term: g.log.LastTerm(), servers: g.raft.GetConfiguration().Configuration().Servers}
	stored := g.lastStored()
	if stored < index { // Raft says it nowhere else
		end.term, _ = strconv.ParseUint(g.raft.Stats()["last_snapshot_term"], 10, 64)
	}
	for _, s := range end.servers {
		if s.Suffrage == raft.Voter {
			end.voters++
			end.isVoter = end.isVoter || string(s.ID) == g.host.cfg.NodeID
		}
	}
	if committed && stored <= index { // else the term may be that of an entry which is being appended
		cached := end
		g.committedEnd.Store(&cached)
	}
	return end
}

// servers returns the group's members as its Raft sees them, committed or not. Callers must not change the result.
func (g *Group) servers() []raft.Server { return g.logEnd().servers }

// observedLog tells its group when it has stored the first entry of a term.
type observedLog struct {
	markedLog
	g *Group
}

// StoreLogs stores entries durably.
func (l observedLog) StoreLogs(entries []*raft.Log) error {
	if err := l.markedLog.StoreLogs(entries); err != nil {
		return err
	}
	if len(entries) == 1 && entries[0].Type == raft.LogNoop {
		l.g.alignLeaseChecks()
	}
	return nil
}
