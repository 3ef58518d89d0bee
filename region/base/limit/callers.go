package limit

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Quota bounds one caller's reads: how many begin in a second, and how many are under way. Zero is no bound.
type Quota struct{ PerSecond, Scans, Watchers int }

// Read is a kind of read. Zero is a call that reads no rows.
type Read uint8

// The kinds of reads.
const (
	Lookup Read = iota + 1
	Scan
	Watch
)

// Callers holds each caller to a Quota. It remembers only those who have read lately. It is safe for concurrent use.
type Callers struct {
	refused atomic.Uint64

	mu     sync.Mutex
	byName map[string]*reading
	swept  time.Time
}

type reading struct {
	open [Watch + 1]int
	paid time.Time // when the rate has earned all reads so far; at most a second ahead
}

// NewCallers returns Callers whose refusals a Set exports.
func NewCallers(shown *Set) *Callers {
	c := &Callers{byName: map[string]*reading{}}
	shown.CountRefusals("caller_reads", c.refused.Load)
	return c
}

// Admit counts a read until leave is called, or fails with *Exhausted.
func (c *Callers) Admit(name string, q Quota, kind Read) (leave func(), err error) {
	if kind == 0 || q == (Quota{}) {
		return func() {}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.swept) > time.Minute {
		c.swept = now
		maps.DeleteFunc(c.byName, func(_ string, r *reading) bool { return r.open == [Watch + 1]int{} && r.paid.Before(now) })
	}
	r := c.byName[name]
	if r == nil {
		r = &reading{}
		c.byName[name] = r
	}
	if what, wait := r.begin(now, q, kind); what != "" {
		c.refused.Add(1)
		return nil, &Exhausted{What: fmt.Sprintf("%s is at its team's limit of %s", name, what), Wait: wait}
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		r.open[kind]--
	}, nil
}

// begin counts a read, or returns the limit that it meets.
func (r *reading) begin(now time.Time, q Quota, kind Read) (what string, wait time.Duration) {
	switch {
	case kind == Scan && q.Scans > 0 && r.open[Scan] >= q.Scans:
		return fmt.Sprintf("scans (%d)", q.Scans), time.Second
	case kind == Watch && q.Watchers > 0 && r.open[Watch] >= q.Watchers:
		return fmt.Sprintf("watchers (%d)", q.Watchers), time.Second
	case q.PerSecond > 0:
		owed := max(r.paid.Sub(now), 0) + time.Second/time.Duration(q.PerSecond)
		if owed > time.Second {
			return fmt.Sprintf("reads_per_second (%d)", q.PerSecond), (owed - time.Second).Truncate(time.Millisecond) + time.Millisecond
		}
		r.paid = now.Add(owed)
	}
	r.open[kind]++
	return "", 0
}
