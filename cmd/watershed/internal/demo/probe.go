package demo

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// askAgainAfter is the pause before a region that did not answer is asked again.
const askAgainAfter = 100 * time.Millisecond

// probe measures how long one region's markers take to show up in the answers of all regions.
type probe struct {
	cell  string
	calm  func() bool // reports whether nothing is broken
	paths map[string]*latencyPath
}

// latencyPath goes from one region's log to the answers of another region, or of the same one.
type latencyPath struct {
	mu      sync.Mutex
	pending []marker // in the order sent
	calm    []time.Duration
	rough   []time.Duration // for markers sent while something was broken
}

// marker is the number-th marker of a window.
type marker struct {
	end    int64
	number uint64
	sent   time.Time
	calm   bool
}

func newProbe(cell string, regions []string, calm func() bool) *probe {
	p := &probe{cell: cell, calm: calm, paths: map[string]*latencyPath{}}
	for _, r := range regions {
		p.paths[r] = &latencyPath{}
	}
	return p
}

// sent records that a marker of a window was sent. Markers are recorded in the order of their log.
func (p *probe) sent(end int64) {
	now, calm := time.Now(), p.calm()
	for _, path := range p.paths {
		path.send(marker{end: end, sent: now, calm: calm})
	}
}

func (p *latencyPath) send(m marker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.number = 1
	for _, before := range slices.Backward(p.pending) {
		if before.end == m.end {
			m.number = before.number + 1
			break
		}
	}
	p.pending = append(p.pending, m)
}

// seen handles an answer: the row of a window, into which revision markers have been merged. calm says that nothing is broken
// now. A marker that was sent before a fault and seen during it does not count as calm.
func (p *latencyPath) seen(end int64, revision uint64, now time.Time, calm bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	arrived := func(m *marker) bool { return m.sent.IsZero() }
	for i := range p.pending {
		m := &p.pending[i]
		// A row of a later window shows that the markers of earlier ones have arrived too, since they come first in the same
		// log.
		if arrived(m) || m.end > end || m.end == end && m.number > revision {
			continue
		}
		if took := now.Sub(m.sent); m.calm && calm {
			p.calm = append(p.calm, took)
		} else {
			p.rough = append(p.rough, took)
		}
		m.sent = time.Time{}
	}
	// Markers of the newest window stay, so that the next ones get the right numbers.
	newest := int64(0)
	if n := len(p.pending); n > 0 {
		newest = p.pending[n-1].end
	}
	p.pending = slices.DeleteFunc(p.pending, func(m marker) bool { return arrived(&m) && m.end < newest })
}

// watch watches the markers' row in a region's answers until ctx ends.
func (p *probe) watch(ctx context.Context, region string, c *client.Client) {
	path := p.paths[region]
	selection := &watershedv1.Selection{Job: jobName, Key: []*watershedv1.KeyFilter{
		{Name: "cell", Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: p.cell}}},
	}}
	for ctx.Err() == nil {
		w, err := c.Watch(ctx, selection, nil)
		if err != nil {
			clock.Sleep(ctx, askAgainAfter)
			continue
		}
		for w.Next() {
			path.seen(w.Row().GetWindowEndMs(), w.Row().GetRevision(), time.Now(), p.calm())
		}
		w.Close()
	}
}

// Latency summarizes a sample of times, in milliseconds.
type Latency struct {
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	Samples int     `json:"samples"`
}

func summarise(sample []time.Duration) Latency {
	if len(sample) == 0 {
		return Latency{}
	}
	return Latency{workload.Millis(workload.Quantile(sample, 0.5)), workload.Millis(workload.Quantile(sample, 0.99)), len(sample)}
}

// take returns the measurements of a path.
func (p *latencyPath) take() (calm, rough []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calm), slices.Clone(p.rough)
}
