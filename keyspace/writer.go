package keyspace

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"
)

// run is the writer: the one goroutine that writes memtables to the database.
func (s *Store) run() {
	defer s.aged.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-s.wake:
		case <-s.aged.C:
			s.takeTurn()
		}
		for s.writeFrozen() {
		}
	}
}

// maxBusyTurns is how many turns in a row a busy store lets pass.
const maxBusyTurns = 11

// takeTurn asks for a write by age, unless the store is busy: it has taken in enough for a file since its last turn. It then soon fills a
// memtable, which bounds its replay as well. A write at each turn would repeat the keys that keep changing, and compactions would have
// to merge them.
func (s *Store) takeTurn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	busy := s.mu.taken >= s.opts.ingestBytes
	s.mu.aging, s.mu.taken = false, 0
	s.setBusy(busy)
	if busy {
		s.ageLocked()
	}
	if busy && s.mu.passed < maxBusyTurns {
		s.mu.passed++
		return
	}
	s.freezeLocked()
	s.mu.want = s.mu.applied.index
}

// turnGrid spaces the turns of all stores, so that they fall on moments at which a node wakes up anyway.
const turnGrid = 100 * time.Millisecond

const phases = 1024

// phaseOf derives a number below phases from a store's directory, so that stores opened together don't all write together.
func phaseOf(dir string) int64 { return int64(xxh3.HashString(dir) % phases) }

// firstTurn returns a time within the last MaxAge. The store's turns to write by age follow it at intervals of MaxAge.
func firstTurn(maxAge time.Duration, phase int64) time.Time {
	turn := time.Now().Add(-maxAge * time.Duration(phase) / phases)
	return turn.Add(-time.Duration(turn.UnixNano()) % turnGrid)
}

// ageLocked has the writer write at the store's next turn. Only a command starts that timer, so a store without any never wakes up.
func (s *Store) ageLocked() {
	if !s.mu.aging {
		s.mu.aging = true
		s.aged.Reset(s.opts.MaxAge - time.Since(s.turn)%s.opts.MaxAge)
	}
}

// writeFrozen writes all frozen memtables in one batch, if any is wanted. It reports whether it wrote.
func (s *Store) writeFrozen() bool {
	s.mu.Lock()
	if s.usableLocked() != nil || s.mu.want <= s.mu.written || len(s.mu.frozen) == 0 {
		s.mu.Unlock()
		return false
	}
	tables := s.mu.frozen
	s.mu.writing, s.mu.writingBytes = len(tables), s.mu.bytes
	s.mu.passed = 0
	e := s.mu.engine.acquire()
	s.mu.Unlock()

	err := errors.Join(e.write(tables), e.release())
	if err != nil {
		s.fail(err)
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.engine == e { // else a restore has taken the memtables' place
		s.mu.frozen = slices.Clone(s.mu.frozen[len(tables):]) // the old array would keep the written ones alive
		s.mu.bytes -= s.mu.writingBytes
		s.mu.writing, s.mu.writingBytes = 0, 0
		s.mu.written = tables[len(tables)-1].last
		s.mu.batches++
	}
	s.mu.changed.Broadcast()
	return true
}

// awaitWritten waits until the database has every command that was applied before the call, and returns the index of the
// last.
func (s *Store) awaitWritten() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usableLocked(); err != nil {
		return 0, err
	}
	s.freezeLocked()
	index := s.mu.applied.index
	s.wantLocked(index)
	for s.mu.written < index {
		s.mu.changed.Wait()
		if err := s.usableLocked(); err != nil {
			return 0, err
		}
	}
	return index, nil
}

// mergeAbove is the number of frozen memtables above which a reader of slots merges some. Views that serve no such read leave many more
// to the writer, which merges them all at once.
const mergeAbove, mergeUnreadAbove = 4, 128

// mergeFrozen merges neighbouring frozen memtables while there are many: a newer one into an older one that is at most twice
// as big, so that every entry is merged few times. Those that the writer has taken, and big ones, are left alone.
func (s *Store) mergeFrozen() {
	if !s.merging.TryLock() {
		return
	}
	defer s.merging.Unlock()
	for {
		older, newer := s.pickMerge()
		if older == nil {
			return
		}
		t, err := mergeMemtables([]*memtable{older, newer}, true)
		if err != nil {
			s.fail(fmt.Errorf("fold tables: %w", err))
			return
		}
		if !s.replaceMerged(older, newer, t) {
			return
		}
	}
}

// pickMerge returns the newest pair to merge, if there is one.
func (s *Store) pickMerge() (older, newer *memtable) {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.mu.frozen[s.mu.writing:]
	if len(open) <= mergeAbove {
		return nil, nil
	}
	for i := len(open) - 1; i > 0; i-- {
		a, b := open[i-1], open[i]
		if a.bytes <= 2*b.bytes && a.bytes+b.bytes <= s.tableBytes()/8 {
			return a, b
		}
	}
	return nil, nil
}

// replaceMerged replaces two frozen memtables with t, unless the writer has taken one of them meanwhile.
func (s *Store) replaceMerged(older, newer, t *memtable) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := s.mu.writing; i+1 < len(s.mu.frozen); i++ {
		if s.mu.frozen[i] != older || s.mu.frozen[i+1] != newer {
			continue
		}
		next := make([]*memtable, 0, len(s.mu.frozen))
		next = append(append(next, s.mu.frozen[:i]...), t)
		s.mu.frozen = append(next, s.mu.frozen[i+2:]...)
		s.mu.bytes += t.bytes - older.bytes - newer.bytes
		s.mu.merges++
		return true
	}
	return false
}
