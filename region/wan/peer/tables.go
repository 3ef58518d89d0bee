package peer

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// MaxAhead is how far ahead of this region's clock the stamp of an operation from another region may be. An operation
// beyond that waits: a clock is wrong, and whoever read that stamp would write in the future too.
const MaxAhead = 5 * time.Minute

// tableGoal is what a peer reported holding of tables, and what delays fetching it.
type tableGoal struct {
	index uint64     // of the peer's log
	tips  table.Tips // nil: nothing is missing

	since time.Time  // when it was first seen that no entry will bring what is missing
	at    table.Tips // where the shard stood then
	again time.Time  // not before

	early   uint64    // index of the first entry that waits for its stamp's time; 0: none
	earlyAt time.Time // that time
}

// wantedEntry reports whether an entry of a table's history is worth proposing: the next one of its actor.
func (s *session) wantedEntry(a *projectedPoints, c *tables.Forward, index uint64) bool {
	t := a.st.Tables()
	at, ok := a.tips[c.Actor]
	if !ok {
		at = t.Tips[c.Actor].Position
	}
	switch {
	case c.Tip.Position <= at, t.Tips.Holds(c.Actor, c.Tip, t.Floor):
		return false
	case c.Tip.Position != at+1:
		s.gaps.Add(1)
		return false
	}
	if c.Op != nil {
		if due := time.UnixMilli(c.Op.Op.Time.Millis()).Add(-MaxAhead); time.Now().Before(due) {
			s.wait(c, index, due)
			return false
		}
	}
	a.tips[c.Actor] = c.Tip.Position
	return true
}

// wait notes an entry whose stamp lies too far ahead. Its actor's later entries wait with it.
func (s *session) wait(c *tables.Forward, index uint64, due time.Time) {
	if s.tables.early == 0 {
		s.early.Add(1)
		s.logger.Error("an operation waits, its stamp is too far ahead: a clock is wrong, here or there", "member", c.Actor,
			"operation", c.Op.Op.ID.String(), "waits", time.Until(due))
		s.tables.early, s.tables.earlyAt = index, due
	}
	s.tables.early = min(s.tables.early, index)
}

// rewindEarly rewinds the cursor to an entry that was skipped for its stamp, when its time has come.
func (s *session) rewindEarly() bool {
	g := &s.tables
	if g.early == 0 || time.Now().Before(g.earlyAt) {
		return false
	}
	s.cursor = min(s.cursor, g.early-1)
	g.early = 0
	return true
}

// compareTables compares what the peer holds of tables with what the shard holds, and fetches the state if entries can't
// close the gap. It reports whether nothing is missing.
func (s *session) compareTables(ctx context.Context, st *shard.State, b *peerSummaries) (level bool) {
	g, t := &s.tables, st.Tables()
	own, trails := t.Tips, t.Trails(tables.Summary{Swept: b.tables.swept})
	if t.Covers(b.tips) && !trails {
		g.tips, g.since = nil, time.Time{}
		return true
	}
	if g.tips == nil || t.Covers(g.tips) {
		// The peer reports new tips faster than it sends its log, so the goal stays its first report until that is
		// reached.
		g.index, g.tips, g.since = b.tipsAt, b.tips, time.Time{}
	}
	taken := s.backlog.takenThrough(s.cursor, func(f *flow) bool { return f.key.isTables() })
	if taken < g.index && !trails || g.early > 0 {
		return false
	}
	now := time.Now()
	if g.since.IsZero() || !g.at.Covers(own, 0) {
		g.since, g.at = now, own
	}
	if now.Sub(g.since) < s.tableWait(t, g.tips) && !trails || now.Before(g.again) {
		return false
	}
	started := s.startTransfer(ctx, originKey{}, s.joinTables, func(err error) {
		if err != nil {
			s.logger.Warn("the tables' state was not taken", "error", err)
		} else {
			g.again = time.Time{}
		}
	})
	if started {
		g.again = now.Add(s.timing.Again)
	}
	return false
}

// tableWait returns how long to wait for another peer to supply what is missing. It doesn't wait for this peer's own
// writes, or for this region's, which takes no writes until it has them.
func (s *session) tableWait(t *tables.State, told table.Tips) time.Duration {
	for a, tip := range told {
		if m := a.Member(); (m == s.peer.Number || m == s.shard.Member()) && !t.Tips.Holds(a, tip, t.Floor) {
			return 0
		}
	}
	return s.timing.Patience
}

// entriesBehind counts the entries by which the reported tips are ahead of the local ones.
func entriesBehind(t *tables.State, told table.Tips) (n uint64) {
	for a, m := range told {
		if !t.Tips.Holds(a, m, t.Floor) {
			n += m.Position - t.Tips[a].Position
		}
	}
	return n
}
