package group

import (
	"sort"
	"time"

	"github.com/hashicorp/raft"
)

// keepFrom returns the first index that the log has to keep after a snapshot. It always keeps its last entry.
func (g *Group) keepFrom(now time.Time) uint64 {
	cfg := &g.host.cfg
	first, _ := g.log.FirstIndex()
	last := g.lastStored()
	if first == 0 {
		return 0
	}
	from := max(g.fsm.sizes.keepFrom(first, g.entrySize), last+1-min(cfg.TrailingEntries, last))
	if g.isAged(now) { // it drops an eighth more, so that the next entry is not due at once
		from = max(from, g.firstSince(now.Add(cfg.TrailingAge/8-cfg.TrailingAge), first, last))
	}
	if needed, ok := g.transport.sender.RetainFrom(now); ok { // with the entry at needed, whose term what follows is sent with
		from = min(from, max(needed, g.fsm.retainable.keepFrom(first, g.entrySize)))
	}
	return min(from, last)
}

// isAged reports whether the log has an entry that is older than Config.TrailingAge. A wrong clock costs at most a transfer of state.
func (g *Group) isAged(now time.Time) bool {
	first, _ := g.log.FirstIndex()
	appended := g.appendedAt(max(first, 2)) // a group's first entry has no time
	return !appended.IsZero() && now.Sub(appended) > g.host.cfg.TrailingAge
}

// firstSince returns the first index between two whose entry was appended after a time, or the last one.
func (g *Group) firstSince(t time.Time, first, last uint64) uint64 {
	return first + uint64(sort.Search(int(last-first), func(i int) bool { return g.appendedAt(first + uint64(i)).After(t) }))
}

// appendedAt returns when a leader appended an entry, or zero if that is not known.
func (g *Group) appendedAt(index uint64) time.Time {
	var entry raft.Log
	if _, err := g.log.GetHead(index, &entry); err != nil {
		return time.Time{}
	}
	return entry.AppendedAt
}

// entrySize returns the size of an entry's command, or 0 if it can't be read. The store reports damage itself.
func (g *Group) entrySize(index uint64) int {
	var entry raft.Log
	unread, _ := g.log.GetHead(index, &entry)
	return len(entry.Data) + unread
}

// compactLog drops the entries that the newest snapshot has, and that are not to be kept. Raft would do that by a number of entries, which
// it counts from an end that moves meanwhile. g.snapshotting is held.
func (g *Group) compactLog(now time.Time) error {
	g.catchUp.delivering.Lock() // a snapshot that is installed empties the log
	defer g.catchUp.delivering.Unlock()
	newest, _, err := g.snapshots.Newest()
	if err != nil {
		return err
	}
	first, _ := g.log.FirstIndex()
	if from := min(g.keepFrom(now), newest.Raft.Index+1); from > first {
		return g.log.DeleteRange(first, from-1)
	}
	return nil
}

// preventReplays sees to it that no member is sent the commands that this one had at its start. It makes a snapshot of them, and drops the
// log's first entry, so that an empty member gets the snapshot. Members that lag have applied the earlier ones already.
func (g *Group) preventReplays() {
	held := g.applied.get()
	for g.pause(time.Second) {
		if g.snapshotInTurn() == nil && g.dropFirstEntry(held) {
			return
		}
	}
}

// dropFirstEntry reports whether the newest snapshot has the commands up to an index, and the log lacks entry 1.
func (g *Group) dropFirstEntry(held uint64) bool {
	g.snapshotting.Lock()
	defer g.snapshotting.Unlock()
	g.catchUp.delivering.Lock()
	defer g.catchUp.delivering.Unlock()
	newest, _, err := g.snapshots.Newest()
	return err == nil && newest.StateIndex >= max(held, 1) && g.log.DeleteRange(1, 1) == nil
}
