package worker

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// limitedPoll is about how long the records of one poll last at a limited rate. Short polls keep a replay from holding a processor
	// for long, and so from delaying other jobs.
	limitedPoll = 10 * time.Millisecond
	// maxSaved is how much unused time a limiter makes up for.
	maxSaved = 100 * time.Millisecond
)

// limiter holds the readers of a feeder to a rate, in the order in which they come. It is safe for concurrent use.
type limiter struct {
	mu      sync.Mutex
	rate    float64 // records a second; 0 is no limit
	asked   float64 // records, over all time
	granted float64 // of these, as of at; more than asked if time was saved
	at      time.Time
}

// setRate changes the rate, also for those who wait.
func (l *limiter) setRate(now time.Time, rate float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grantLocked(now)
	l.rate = rate
}

func (l *limiter) grantLocked(now time.Time) {
	if l.rate == 0 {
		l.granted = l.asked
	} else {
		l.granted = min(l.granted+l.rate*max(now.Sub(l.at), 0).Seconds(), l.asked+l.rate*maxSaved.Seconds())
	}
	l.at = now
}

// pollSize returns how many records to read at once, so that they last for about d: at least one, and at most most.
func (l *limiter) pollSize(most int, d time.Duration) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate == 0 {
		return most
	}
	return int(min(math.Ceil(l.rate*d.Seconds()), float64(most)))
}

// ask asks for n records, and returns their ticket.
func (l *limiter) ask(now time.Time, n int) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grantLocked(now)
	l.asked += float64(n)
	return l.asked
}

// due returns how long to wait before looking at a ticket again, 0 if it is granted. The rate may change, so that is never long.
func (l *limiter) due(now time.Time, ticket float64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.grantLocked(now); l.granted >= ticket {
		return 0
	}
	return time.Duration(math.Ceil(min((ticket-l.granted)/l.rate, maxSaved.Seconds()) * float64(time.Second)))
}

// wait waits until n more records may be taken. It returns false if ctx ends first. A poll that began before the rate fell may be far
// too large. It counts as a second's records, or reading would stand still for long.
func (l *limiter) wait(ctx context.Context, n int) bool {
	now := time.Now()
	for ticket := l.ask(now, l.pollSize(n, time.Second)); ; now = time.Now() {
		pause := l.due(now, ticket)
		if pause == 0 {
			return true
		}
		if !clock.Sleep(ctx, pause) {
			return false
		}
	}
}
