package logwatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

const (
	// askEvery is the pause between two questions to the own cluster, and askWithin bounds each.
	askEvery, askWithin = time.Second, 2500 * time.Millisecond
	// hearEvery is the pause between two questions to another region.
	hearEvery = 500 * time.Millisecond
	// freshFor is how long a Report counts.
	freshFor = 2 * (askEvery + askWithin)
	// returnsFor is how long after its start a node may find that its region was missed.
	returnsFor = 15 * time.Second
)

// Cluster is a region's own log.
type Cluster interface {
	Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error)
	Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error)
}

// Options says what a Watch asks.
type Options struct {
	Self    crdt.RegionID
	Others  []crdt.RegionID
	Cluster Cluster // nil if it can't be asked
	// Read returns the topics that jobs read, and those of their partitions that the region knows.
	Read func() ([]string, []log.Partition)
	// Ask asks another region. It returns nil if there is nothing to ask.
	Ask func(ctx context.Context, region crdt.RegionID) (*peerv1.LogsResponse, error)
}

// Watch keeps the latest Report of each region. The zero Watch knows none. It is safe for concurrent use.
type Watch struct {
	mu       sync.Mutex
	reports  map[crdt.RegionID]dated
	returned time.Time // until when Returned holds
	troubled clock.Signal
}

type dated struct {
	Report
	at time.Time
}

// Of returns a region's Report.
func (w *Watch) Of(region crdt.RegionID) Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r := w.reports[region]; time.Since(r.at) < freshFor {
		return r.Report
	}
	return Report{}
}

// Returned reports whether the node has just started, and found that another region goes on without this one.
func (w *Watch) Returned() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.returned)
}

func (w *Watch) put(region crdt.RegionID, r Report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reports == nil {
		w.reports = map[crdt.RegionID]dated{}
	}
	w.reports[region] = dated{r, time.Now()}
	if r.Troubled() {
		w.troubled.Send()
	}
}

// Troubled returns a channel that is closed with the next Report that is Troubled.
func (w *Watch) Troubled() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.troubled.Next()
}

// Run asks until ctx ends.
func (w *Watch) Run(ctx context.Context, o Options) {
	var asking sync.WaitGroup
	for _, region := range o.Others {
		asking.Go(func() { w.hear(ctx, o, region) })
	}
	if o.Cluster != nil {
		asking.Go(func() { w.askCluster(ctx, o) })
	}
	asking.Wait()
}

func (w *Watch) askCluster(ctx context.Context, o Options) {
	var h answers
	for clock.Sleep(ctx, clock.Next(askEvery)) {
		topics, partitions := o.Read()
		if len(topics) == 0 {
			h = answers{}
			w.put(o.Self, Report{})
			continue
		}
		w.put(o.Self, h.take(ask(ctx, o.Cluster, topics, partitions)))
	}
}

func ask(ctx context.Context, c Cluster, topics []string, partitions []log.Partition) answer {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	a := answer{asked: time.Now(), about: partitions}
	var err error
	if len(partitions) > 0 {
		a.ends, err = c.Ends(ctx, partitions...)
	} else {
		_, err = c.Describe(ctx, topics...)
	}
	a.failed = err != nil
	a.ended = time.Now()
	return a
}

func (w *Watch) hear(ctx context.Context, o Options, region crdt.RegionID) {
	returned := time.Now().Add(returnsFor)
	for first := true; clock.Sleep(ctx, clock.Next(hearEvery)); {
		within, cancel := context.WithTimeout(ctx, askWithin)
		asked := time.Now()
		m, err := o.Ask(within, region)
		cancel()
		if err != nil || m == nil {
			w.put(region, Report{Unanswered: err != nil})
			continue
		}
		r := decode(time.Now(), m)
		r.Late = time.Since(asked) > hearEvery
		w.put(region, r)
		if first && slices.Contains(r.Without, o.Self) {
			w.mu.Lock()
			w.returned = returned
			w.mu.Unlock()
		}
		first = false
	}
}
