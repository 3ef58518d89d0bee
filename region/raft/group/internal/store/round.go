package store

import (
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/watershed-db/watershed/internal/clock"
)

// maxRoundWrite bounds the bytes of a write that joins a round. A larger one gains little by it, and is written by itself.
const maxRoundWrite = 64 << 10

// rounds joins the small writes of a node's groups into one write and one fsync. Pebble alone would sync as soon as the first
// group has written, and again for the others.
type rounds struct {
	writing sync.Mutex // held by the round that is being written

	mu   sync.Mutex
	open *round // that a write can still join; nil for none
}

// round is one batch of the log store. The goroutine that begins it also commits it.
type round struct {
	batch io.Closer // a *pebble.Batch; see dbOf
	logs  []*ShardLog
	due   chan struct{} // signalled when nobody else is expected
	done  chan struct{}
	err   error
}

// ExpectWrites says that the logs are about to be written to, so that the first one waits for the others.
func ExpectWrites(logs []*ShardLog) {
	if len(logs) < 2 {
		return
	}
	burst := new(clock.Burst)
	burst.Expect() // so that it does not end while it is being counted
	defer burst.Arrive(nil)
	for _, l := range logs {
		if !l.inRound.Load() { // else it comes after the round that it is in
			burst.Expect()
			l.burst.Swap(burst).Arrive(nil)
		}
	}
}

// AfterRounds has call told of each round that the log has shared with others, before its write returns. All logs of a round
// get the same burst. call must not block; nil ends the calls.
func (l *ShardLog) AfterRounds(call func(*clock.Burst)) {
	if call == nil {
		l.onRound.Store(nil)
		return
	}
	l.onRound.Store(&call)
}

// writeInRound adds records to the next round, and returns when that is durable.
func (l *ShardLog) writeInRound(records []record) error {
	rs := &l.store.rounds
	l.inRound.Store(true)
	defer l.inRound.Store(false)
	rs.mu.Lock()
	r, begins := rs.open, rs.open == nil
	if begins {
		r = &round{batch: dbOf(l.store).NewBatch(), due: make(chan struct{}, 1), done: make(chan struct{})}
		rs.open = r
	}
	r.logs = append(r.logs, l)
	if r.err == nil {
		r.err = appendRecords(r.batch.(*pebble.Batch), l.shard, records)
	}
	rs.mu.Unlock()
	l.burst.Swap(nil).Arrive(func() { clock.Wake(r.due) })
	if begins {
		<-r.due
		l.store.finish(r)
	}
	<-r.done
	return r.err
}

// finish commits a round, after the one before it.
func (s *LogStore) finish(r *round) {
	defer close(r.done)
	s.rounds.writing.Lock()
	defer s.rounds.writing.Unlock()
	s.rounds.mu.Lock()
	s.rounds.open = nil
	s.rounds.mu.Unlock()
	if r.err != nil {
		r.err = s.watchdog.fail(r.err)
		return
	}
	r.err = commit(s, "store log entries", r.batch.(*pebble.Batch))
	if r.err != nil || len(r.logs) < 2 {
		return
	}
	sends := new(clock.Burst) // leaders send their entries next
	for _, l := range r.logs {
		if call := l.onRound.Load(); call != nil {
			(*call)(sends)
		}
	}
}
