// Package limit bounds a node's concurrent work. Each bound has a name, under which metrics show its limit and current use.
// Beyond the bound, the caller is told to retry later.
package limit

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/budget"
)

// Every *Exhausted matches ErrExhausted.
var ErrExhausted = errors.New("out of resources")

// Exhausted says that something is used up, and when to try again. The work was not started. It matches ErrExhausted.
type Exhausted struct {
	What string        // what is used up, with the numbers, for messages
	Wait time.Duration // after which another try is worth it
}

// Error tells what is used up.
func (e *Exhausted) Error() string { return e.What + ": try again in " + e.Wait.String() }

// Is makes the error match ErrExhausted.
func (e *Exhausted) Is(target error) bool { return target == ErrExhausted }

// RetryAfter returns how long the caller should wait.
func (e *Exhausted) RetryAfter() time.Duration { return e.Wait }

// Limit is one bound. It is safe for concurrent use. The methods of a nil Limit bound nothing.
type Limit struct {
	name, unit string
	most       int64
	wait       time.Duration
	used       atomic.Int64
	refused    atomic.Uint64
	covered    *Limit        // see Cover
	memory     budget.Memory // see ChargeTo
}

// New returns a limit of most units (such as "bytes" or "scans"). name, in snake case, says what is limited. wait is the
// retry delay given to refused callers.
func New(name, unit string, most int64, wait time.Duration) *Limit {
	return &Limit{name: name, unit: unit, most: most, wait: wait}
}

// Take reserves n units until Give releases them, or fails with *Exhausted. A request larger than the whole limit is
// admitted only when nothing else is reserved.
func (l *Limit) Take(n int64) error {
	if l == nil {
		return nil
	}
	for {
		used := l.used.Load()
		if taken := used + l.covered.excess(); taken > 0 && taken+n > l.most {
			l.refused.Add(1)
			return &Exhausted{fmt.Sprintf("%s: %d of %d %s are in use, %d more are asked for", l.name, taken, l.most, l.unit, n), l.wait}
		}
		if l.used.CompareAndSwap(used, used+n) {
			if l.memory != nil {
				l.memory.Charge(n)
			}
			return nil
		}
	}
}

// Charge reserves n units until Give releases them, even beyond the bound.
func (l *Limit) Charge(n int64) {
	if l == nil {
		return
	}
	l.used.Add(n)
	if l.memory != nil {
		l.memory.Charge(n)
	}
}

// Cover makes l smaller by what is charged to another limit beyond its bound. Call it before l is used.
func (l *Limit) Cover(other *Limit) { l.covered = other }

// ChargeTo makes the bytes that l admits count against a memory too, which never refuses them and may be nil. Call it before l is used.
func (l *Limit) ChargeTo(memory budget.Memory) { l.memory = memory }

// excess returns the units that are reserved beyond the bound.
func (l *Limit) excess() int64 {
	if l == nil {
		return 0
	}
	return max(l.used.Load()-l.most, 0)
}

// Give releases n reserved units.
func (l *Limit) Give(n int64) {
	if l == nil {
		return
	}
	l.used.Add(-n)
	if l.memory != nil {
		l.memory.Give(n)
	}
}

// Used returns the units that are taken.
func (l *Limit) Used() int64 { return l.used.Load() }

// Most returns the bound.
func (l *Limit) Most() int64 { return l.most }

// Refused returns how often Take has failed.
func (l *Limit) Refused() uint64 { return l.refused.Load() }

// Set exports limits: watershed_limit_used_ratio by name, and watershed_limited_total where callers were refused. It is a
// prometheus.Collector, and safe for concurrent use.
type Set struct {
	mu    sync.Mutex
	shown []shown
}

type shown struct {
	name    string
	most    func() int64 // nil, as is used, if only refusals are counted
	used    func() int64
	refused func() uint64
}

var (
	ratioDesc   = desc("watershed_limit_used_ratio", "The fraction of a bound that is in use: at 1 callers are refused, or wait.")
	limitedDesc = desc("watershed_limited_total", "Callers that were refused, or made to wait, for a bound.")
)

func desc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"name"}, nil)
}

// NewSet returns a Set that shows nothing yet.
func NewSet() *Set { return &Set{} }

// Add shows a bound.
func (s *Set) Add(l *Limit) *Limit {
	s.Show(l.name, l.Most, l.Used, l.Refused)
	return l
}

// Show exports a limit that is enforced elsewhere. refused may be nil.
func (s *Set) Show(name string, most, used func() int64, refused func() uint64) {
	s.show(shown{name, most, used, refused})
}

// CountRefusals exports only the refusals of a limit that is normally reached, such as that of a cache.
func (s *Set) CountRefusals(name string, refused func() uint64) {
	s.show(shown{name: name, refused: refused})
}

func (s *Set) show(x shown) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shown = append(s.shown, x)
}

func (s *Set) list() []shown {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shown
}

// Use says how much of a limit is in use.
type Use struct {
	Name       string
	Used, Most int64
	Refused    uint64
}

// Ratio returns the fraction that is in use.
func (u Use) Ratio() float64 { return float64(u.Used) / float64(max(u.Most, 1)) }

// Uses lists the limits that Show and Add have named.
func (s *Set) Uses() (list []Use) {
	for _, x := range s.list() {
		if x.most == nil {
			continue
		}
		u := Use{Name: x.name, Used: x.used(), Most: x.most()}
		if x.refused != nil {
			u.Refused = x.refused()
		}
		list = append(list, u)
	}
	return list
}

// Describe implements prometheus.Collector.
func (s *Set) Describe(out chan<- *prometheus.Desc) {
	out <- ratioDesc
	out <- limitedDesc
}

// Collect implements prometheus.Collector.
func (s *Set) Collect(out chan<- prometheus.Metric) {
	for _, x := range s.list() {
		if x.most != nil && x.most() > 0 {
			out <- prometheus.MustNewConstMetric(ratioDesc, prometheus.GaugeValue, float64(x.used())/float64(x.most()), x.name)
		}
		if x.refused != nil {
			out <- prometheus.MustNewConstMetric(limitedDesc, prometheus.CounterValue, float64(x.refused()), x.name)
		}
	}
}
