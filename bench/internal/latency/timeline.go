package latency

import (
	"sort"
	"sync"
	"time"
)

// window is the size of the windows by processing time.
const window = time.Second

// timeline records when each event of a job was produced, and when its row arrived. It is safe for concurrent use.
type timeline struct {
	job Job

	mu     sync.Mutex
	events []event // by number; the first stands for the initial rows of the tables
}

type event struct {
	stamp    int64 // its event time, in ms
	produced time.Time
	arrived  time.Time // zero until then
}

func newTimeline(job Job, initialStamp int64) *timeline {
	return &timeline{job: job, events: []event{{stamp: initialStamp}}}
}

// add records an event, and returns its number. Stamps must not decrease.
func (t *timeline) add(stamp int64, produced time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.events = append(t.events, event{stamp: stamp, produced: produced})
	return len(t.events) - 1
}

// last returns the number of the newest event.
func (t *timeline) last() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.events) - 1
}

func (t *timeline) stamp(n int) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.events[n].stamp
}

// arrive records a row for event n. Only the first row that reflects an event counts. It returns false if there is no such event.
func (t *timeline) arrive(n int, at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n >= len(t.events) {
		return false
	}
	for ; n > 0 && t.events[n].arrived.IsZero(); n -= t.job.stride {
		t.events[n].arrived = at
	}
	return true
}

// firstPending returns the first event from n on whose row has not arrived. That may be an event that is not produced yet.
func (t *timeline) firstPending(n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n < len(t.events) && !t.events[n].arrived.IsZero() {
		n++
	}
	return n
}

// origin returns the moment from which the latency of event n counts, or false if that depends on an event that is not produced yet.
func (t *timeline) origin(n int) (time.Time, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n >= len(t.events) {
		return time.Time{}, false
	}
	e := t.events[n]
	switch t.job.Origin {
	case FromWindowEnd:
		return time.UnixMilli(e.stamp).Truncate(window).Add(window), true
	case FromWatermark:
		// Events go to the partitions in turn, and the watermark moves when the last partition has a later one.
		later := sort.Search(len(t.events), func(i int) bool { return t.events[i].stamp > e.stamp })
		mover := later + partitions - 1
		if mover >= len(t.events) {
			return time.Time{}, false
		}
		return t.events[mover].produced, true
	default:
		return e.produced, true
	}
}

// overdue reports whether a row for event n would now be later than the bound.
func (t *timeline) overdue(n int, bound time.Duration) bool {
	origin, ok := t.origin(n)
	return ok && time.Since(origin) > bound
}

// latency returns the latency of event n, or Missing if its row has not arrived within the bound.
func (t *timeline) latency(n int, bound time.Duration) time.Duration {
	origin, ok := t.origin(n)
	t.mu.Lock()
	defer t.mu.Unlock()
	arrived := t.events[n].arrived
	switch {
	case arrived.IsZero():
		return Missing
	case !ok || arrived.Before(origin):
		return 0 // the engine has not waited for the origin
	case arrived.Sub(origin) > bound:
		return Missing
	default:
		return arrived.Sub(origin)
	}
}
