package history

import (
	"slices"
	"sync"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// Step is the time between two values of a figure, in ms.
	Step = 5000
	// steps is how many values are kept.
	steps = 15 * 60_000 / Step
)

// Figures holds a node's recent figures. It is safe for concurrent use.
type Figures struct {
	mu      sync.Mutex
	samples [steps]sample // by number, modulo their count
}

type sample struct {
	number int64 // of the step since 1970
	values map[string]float64
	jobs   map[Counter]float32 // without zeros, so an idle job takes no memory
}

// Add records the values of all figures, for the step that is nearest to now.
func (h *Figures) Add(now int64, values map[string]float64, jobs map[Counter]float32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	number := (now + Step/2) / Step
	h.samples[uint64(number)%steps] = sample{number, values, jobs}
}

// List returns the series of figures that end at a time.
func (h *Figures) List(names []string, end int64) []*watershedv1.Figure {
	return h.list(names, end, func(s sample, name string) (float32, bool) {
		v, known := s.values[name]
		return float32(v), known
	})
}

// ListOf is List for the figures of a job.
func (h *Figures) ListOf(job string, names []string, end int64) []*watershedv1.Figure {
	return h.list(names, end, func(s sample, name string) (float32, bool) { return s.jobs[Counter{name, job}], true })
}

func (h *Figures) list(names []string, end int64, value func(s sample, name string) (float32, bool)) (list []*watershedv1.Figure) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range names {
		values := slices.Repeat([]float32{-1}, steps)
		for i := range values {
			number := end/Step - steps + 1 + int64(i)
			s := h.samples[uint64(number)%steps]
			if v, known := value(s, name); known && s.number == number {
				values[i] = v
			}
		}
		list = append(list, &watershedv1.Figure{Name: name, Values: values})
	}
	return list
}

// Counter names a count that only rises: a figure, and the job, table, region or limit that it is of.
type Counter struct{ Figure, Of string }

// Rates says how fast counters have risen between the last two readings. It is immutable. Nil knows no rate.
type Rates struct {
	time          int64
	counts, rates map[Counter]float64
}

// Next returns the rates up to another reading. A counter that is new has risen from 0, and one that has fallen has begun again.
func (r *Rates) Next(now int64, counts map[Counter]float64) *Rates {
	next := &Rates{time: now, counts: counts}
	if r == nil || now <= r.time {
		return next
	}
	next.rates = make(map[Counter]float64, len(counts))
	for c, n := range counts {
		if was := r.counts[c]; n >= was {
			n -= was
		}
		next.rates[c] = n * 1000 / float64(now-r.time)
	}
	return next
}

// Of returns a counter's rise in a second, or 0.
func (r *Rates) Of(figure, of string) float64 {
	if r == nil {
		return 0
	}
	return r.rates[Counter{figure, of}]
}

// Total returns the sum over a figure's counters, or -1 before the second reading.
func (r *Rates) Total(figure string) (total float64) {
	if r == nil || r.rates == nil {
		return -1
	}
	for c, rate := range r.rates {
		if c.Figure == figure {
			total += rate
		}
	}
	return total
}
