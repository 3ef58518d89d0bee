package sustain

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/bench/internal/script"
)

// ledger checks the rows of a job, and records when each event got its row. It is safe for concurrent use.
type ledger struct {
	job *Job

	mu       sync.Mutex
	arrivals []time.Duration // by event, since the trial's start; 0 until then
	answered int
	pending  int
	rows     int
}

// progress says how far an engine is.
type progress struct {
	produced int // events
	answered int // events that have a row
	pending  int // the first event without one
	rows     int // that have answered events; a repeated one has not
}

func (l *ledger) progress() progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return progress{len(l.arrivals), l.answered, l.pending, l.rows}
}

// add records that so many more events are produced.
func (l *ledger) add(count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.arrivals = append(l.arrivals, make([]time.Duration, count)...)
}

// between returns the arrivals of the events from first until before end.
func (l *ledger) between(first, end int) []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.arrivals[first:end])
}

// receive records a row, or says what is wrong with it.
func (l *ledger) receive(row []byte, at time.Duration) error {
	updates := l.job.key != ""
	if row == nil && updates {
		return nil // Flink deletes a joined row before it writes the next version
	}
	n, nErr := script.Integer(row, "n")
	v, vErr := script.Integer(row, "v")
	if err := errors.Join(nErr, vErr); err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 || n >= len(l.arrivals) {
		return fmt.Errorf("the row %s reflects an event that was not produced", row)
	}
	if want := l.job.value(l.job.event(n)); v != want {
		return fmt.Errorf("the row %s should have %d in v", row, want)
	}
	if !updates && l.arrivals[n] != 0 {
		return fmt.Errorf("the row %s has arrived twice", row)
	}

	if l.arrivals[n] == 0 {
		l.rows++
	}

	// An update stands for all earlier events of its key, and a window's row for those since the previous window.
	oldest := n
	switch {
	case updates:
		oldest = 0
	case l.job.windowed:
		oldest = n - n%l.job.group()
	}
	for ; n >= oldest && l.arrivals[n] == 0; n -= l.job.keys {
		l.arrivals[n] = at
		l.answered++
	}
	for l.pending < len(l.arrivals) && l.arrivals[l.pending] != 0 {
		l.pending++
	}
	return nil
}
