package demo

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// seenWithin bounds the wait for one marker. One that a fault holds up for longer is not measured.
const seenWithin = 5 * time.Second

// probe measures how long one region's markers take to show up in the queries of all regions.
type probe struct {
	cell  string
	calm  func() bool // reports whether nothing is broken
	paths map[string]*latencyPath
}

// latencyPath goes from one region's log to the answers of another region, or of the same one.
type latencyPath struct {
	markers chan marker
	calm    []time.Duration
	rough   []time.Duration // while something was broken
}

// marker is an event that is in its log.
type marker struct {
	after *watershedv1.SourcePoint
	sent  time.Time // just before it was produced
}

func newProbe(cell string, regions []string, calm func() bool) *probe {
	p := &probe{cell: cell, calm: calm, paths: map[string]*latencyPath{}}
	for _, r := range regions {
		p.paths[r] = &latencyPath{markers: make(chan marker)}
	}
	return p
}

// sent has a marker timed on each path that is not still waiting for an earlier one.
func (p *probe) sent(m marker) {
	for _, path := range p.paths {
		select {
		case path.markers <- m:
		default:
		}
	}
}

// ask queries a region for each marker, until ctx ends. The query names the marker's offset, so its answer has it. A watch would not
// do: it shows records only as often as workers flush them unasked.
func (p *probe) ask(ctx context.Context, region string, get func(context.Context, *watershedv1.Selection) (*watershedv1.GetResponse, error)) {
	path := p.paths[region]
	key := []*watershedv1.KeyFilter{{Name: "cell", Exact: true, Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: p.cell}}}}
	for {
		var m marker
		select {
		case <-ctx.Done():
			return
		case m = <-path.markers:
		}
		calm := p.calm()
		within, cancel := context.WithTimeout(ctx, seenWithin)
		answer, err := get(within, &watershedv1.Selection{Job: jobName, Key: key, Seen: []*watershedv1.SourcePoint{m.after}})
		cancel()
		switch took := time.Since(m.sent); {
		case err != nil || len(answer.GetRows()) == 0:
		case calm && p.calm():
			path.calm = append(path.calm, took)
		default:
			path.rough = append(path.rough, took)
		}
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
