package group

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Backlog counts the bytes of commands that a group has committed here and not applied yet, and bounds them. Raft keeps in memory all
// that it has handed to the machine. So while the bound is used up, a leader refuses commands, and a follower lets its leader's entries
// wait. What a start replays does not count; Config.SnapshotBytes bounds that. It is safe for concurrent use.
type Backlog struct {
	most int64
	held *budget.Account // counts mu.bytes too

	mu struct {
		sync.Mutex
		spans     []span // stored here and not yet applied, in order
		committed int    // how many of them, from the first on
		bytes     int64  // of those
		refused   uint64
		moved     clock.Signal // when bytes get fewer
	}
}

// span describes the commands that were stored together.
type span struct {
	last  uint64
	bytes int64
}

// stored notes entries that follow those noted before. Raft's own entries count nothing, since they are never applied.
func (b *Backlog) stored(entries []*raft.Log) {
	var x span
	for _, e := range entries {
		if e.Type == raft.LogCommand {
			x.last, x.bytes = e.Index, x.bytes+int64(len(e.Data))
		}
	}
	if x.last == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.spans = append(b.mu.spans, x)
}

// dropped forgets deleted entries from an index on. None of them is committed.
func (b *Backlog) dropped(index uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for n := len(b.mu.spans); n > b.mu.committed && b.mu.spans[n-1].last >= index; n-- {
		b.mu.spans = b.mu.spans[:n-1]
	}
}

// commitLocked notes that everything up to an index is committed.
func (b *Backlog) commitLocked(index uint64) {
	for n := b.mu.committed; n < len(b.mu.spans) && b.mu.spans[n].last <= index; n++ {
		b.mu.committed, b.mu.bytes = n+1, b.mu.bytes+b.mu.spans[n].bytes
		b.held.Add(int(b.mu.spans[n].bytes))
	}
}

// applied notes that everything up to an index is applied.
func (b *Backlog) applied(index uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.commitLocked(index)
	was := b.mu.bytes
	for len(b.mu.spans) > 0 && b.mu.spans[0].last <= index {
		b.mu.bytes -= b.mu.spans[0].bytes
		b.mu.spans = b.mu.spans[1:]
		b.mu.committed--
	}
	if b.mu.bytes < was {
		b.held.Add(int(b.mu.bytes - was))
		b.mu.moved.Send()
	}
}

// room fails with *limit.Exhausted while the bound is used up.
func (b *Backlog) room(commit uint64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.commitLocked(commit)
	if !b.fullLocked() {
		return nil
	}
	b.mu.refused++
	what := fmt.Sprintf("shard_backlog_bytes: %d bytes are committed and not applied, %d may be", b.mu.bytes, b.most)
	return &limit.Exhausted{What: what, Wait: busyWait}
}

func (b *Backlog) fullLocked() bool { return b.mu.bytes >= b.most }

// await returns when there is room, or ended is closed.
func (b *Backlog) await(ended <-chan struct{}) {
	for {
		b.mu.Lock()
		if !b.fullLocked() {
			b.mu.Unlock()
			return
		}
		moved := b.mu.moved.Next()
		b.mu.Unlock()
		select {
		case <-moved:
		case <-ended:
			return
		}
	}
}

// Most returns the bound in bytes.
func (b *Backlog) Most() int64 { return b.most }

// Used returns the bytes that are committed and not yet applied.
func (b *Backlog) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.bytes
}

// Refused returns how often a command was refused, or a leader's entries had to wait.
func (b *Backlog) Refused() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.refused
}

// countedLog is the log as Raft writes it.
type countedLog struct {
	*store.ShardLog
	backlog *Backlog
}

// StoreLog stores one entry durably.
func (l countedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries durably.
func (l countedLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	if err := l.ShardLog.StoreLogs(entries); err != nil {
		return err
	}
	l.backlog.stored(entries)
	return nil
}

// DeleteRange drops entries; see ShardLog.
func (l countedLog) DeleteRange(low, high uint64) error {
	if last, _ := l.LastIndex(); high >= last {
		l.backlog.dropped(low)
	}
	return l.ShardLog.DeleteRange(low, high)
}
