package owner

import (
	"errors"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard"
)

// defaultTail is the default of Options.Tail.
const defaultTail = 64 << 20

// tail counts the bytes of the entries that are logged and not confirmed. Only the driving goroutine uses it.
type tail struct {
	bytes   uint64
	entries []tailEntry
}

type tailEntry struct {
	at    election.Position
	bytes uint64
}

func (t *tail) add(at election.Position, bytes uint64) {
	t.entries = append(t.entries, tailEntry{at, bytes})
	t.bytes += bytes
}

// confirm forgets entries up to a position.
func (t *tail) confirm(upto election.Position) {
	n := 0
	for n < len(t.entries) && t.entries[n].at <= upto {
		t.bytes -= t.entries[n].bytes
		n++
	}
	t.entries = append(t.entries[:0], t.entries[n:]...)
}

const (
	// maxLog is about how much payload is kept for regions that lack it, in bytes. Past it they are sent the state.
	maxLog = 1 << 30
	// weighEvery is how often the log's size is measured.
	weighEvery = time.Second
)

// span returns how many entries to keep, given the log's current size.
func span(s ownedtable.Sizes, most election.Position) election.Position {
	if s.Kept <= maxLog {
		return most
	}
	return min(most, election.Position(s.Entries/(s.Kept/maxLog+1)))
}

// boundLog bounds the log's size in bytes by adjusting how many entries it keeps.
func (l *leading) boundLog(now time.Duration) {
	if now < l.weighed || l.weighedFor == l.revision+1 {
		return
	}
	l.weighed = now + weighEvery
	if sizes, err := l.Sizes(); err == nil {
		l.weighedFor = l.revision + 1
		l.state = l.state.Keep(span(sizes, l.o.Settings.Span))
	}
}

// Sizes returns what this node's copy of the owned log and its ledger keep. Conflicts includes those of the catalog.
func (s *Shard) Sizes() (sizes ownedtable.Sizes, err error) {
	err = s.readOwned(func(snap *shard.Snapshot, r *ownedtable.Reader) (err error) {
		sizes, err = r.Sizes(snap.Ownership().Record.Confirmed)
		sizes.Conflicts += uint64(len(snap.Catalog().OpenConflicts()))
		return err
	})
	return sizes, err
}

// Turns lists the last entries of the owned log by which an owner began or members changed, with what this node's replica held
// there.
func (s *Shard) Turns() (turns []ownedtable.Turn, err error) {
	err = s.readOwned(func(_ *shard.Snapshot, r *ownedtable.Reader) (err error) {
		turns, err = r.Turns()
		return err
	})
	return turns, err
}

// readOwned calls read with a snapshot of the shard and a reader of its owned tables.
func (s *Shard) readOwned(read func(*shard.Snapshot, *ownedtable.Reader) error) error {
	snap, err := s.o.Replica.Snapshot()
	if err != nil {
		return err
	}
	r, err := snap.Owned()
	if err == nil {
		err = read(snap, r)
	}
	return errors.Join(err, snap.Close())
}
