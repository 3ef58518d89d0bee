package stall

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// defaultAfter leaves time for two looks, a scrape and an evaluation of the rules within a minute.
	defaultAfter = 25 * time.Second
	// looks is the number of looks within that time.
	looks = 5
)

// Board runs a node's watches, and holds what they have found last. It is safe for concurrent use.
type Board struct {
	Region string
	After  time.Duration // see Watch; default 25 s
	// Jobs returns the names of the live jobs and pipes.
	Jobs   func() map[crdt.GenerationID]string
	Logger hclog.Logger

	logged clock.LogLimiter
	mu     sync.Mutex
	found  map[*Watch]findings // of the watches that have found any
}

// findings are the stalls of one watch.
type findings struct {
	leader uint32   // the shard whose leader runs the watch
	shards []uint32 // that the stalls are in
	stalls []Stall
}

// WatchShard looks at the work of a shard until ctx ends. It is a task of the shard's leader.
func (b *Board) WatchShard(ctx context.Context, shard uint32, look func() []Observation) {
	b.watch(ctx, findings{leader: shard, shards: []uint32{shard}}, look)
}

// WatchRegion looks at work of the whole region until ctx ends. It is a task of shard 0's leader.
func (b *Board) WatchRegion(ctx context.Context, look func() []Observation) {
	b.watch(ctx, findings{}, look)
}

func (b *Board) watch(ctx context.Context, f findings, look func() []Observation) {
	w := &Watch{After: cmp.Or(b.After, defaultAfter)}
	defer b.post(w, findings{})
	for every := w.After / looks; clock.Sleep(ctx, clock.Next(every)); {
		observations := look()
		if ctx.Err() != nil {
			return
		}
		f.stalls = w.Look(time.Now(), observations)
		b.post(w, f)
		b.log(f)
	}
}

func (b *Board) post(w *Watch, f findings) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.found == nil {
		b.found = map[*Watch]findings{}
	}
	b.found[w] = f
	if len(f.stalls) == 0 {
		delete(b.found, w)
	}
}

// log writes a line a minute for each work that stalls, whatever the number of its shards.
func (b *Board) log(f findings) {
	for _, s := range f.stalls {
		if s.Kind == Withheld { // its cause quotes a key
			s.Cause = "job show names the row"
		}
		if b.logged.Due(fmt.Sprint(s.Work)) {
			b.Logger.Warn("work is due and does not move", "job", b.Jobs()[s.Generation], "kind", s.Kind, "subject", s.Subject, "shards", f.shards,
				"for", s.For.Round(time.Second), "due", s.What, "cause", cmp.Or(phrases.ForLog(b.Logger, s.Cause), "unknown"))
		}
	}
}

// Of returns the stalls of a generation that this node has found as a shard's leader.
func (b *Board) Of(shard uint32, id crdt.GenerationID) (list []*watershedv1.Stall) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, f := range b.found {
		for _, s := range f.stalls {
			if f.leader == shard && s.Generation == id {
				list = append(list, b.message(f, s))
			}
		}
	}
	return list
}

// All returns all stalls that this node has found, by generation.
func (b *Board) All() map[crdt.GenerationID][]*watershedv1.Stall {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[crdt.GenerationID][]*watershedv1.Stall{}
	for _, f := range b.found {
		for _, s := range f.stalls {
			all[s.Generation] = append(all[s.Generation], b.message(f, s))
		}
	}
	return all
}

func (b *Board) message(f findings, s Stall) *watershedv1.Stall {
	return &watershedv1.Stall{Kind: string(s.Kind), Region: b.Region, Subject: s.Subject, Shards: slices.Clone(f.shards),
		ForMs: s.For.Milliseconds(), Due: shorten(s.What), Cause: shorten(s.Cause), Sources: uint32(s.Sources)}
}

var stalledDesc = prometheus.NewDesc("watershed_stalled_seconds",
	"How long work has been due without moving, of the oldest that this node watches; 0 if none stalls. job show says what and why.",
	[]string{"job_name", "kind"}, nil)

// Describe implements prometheus.Collector.
func (b *Board) Describe(out chan<- *prometheus.Desc) { out <- stalledDesc }

// Collect implements prometheus.Collector. Tables are not of a job, so their series has no job_name.
func (b *Board) Collect(out chan<- prometheus.Metric) {
	type series struct {
		job  string
		kind Kind
	}
	jobs, longest := b.Jobs(), map[series]time.Duration{}
	for _, name := range jobs {
		for _, kind := range []Kind{Rows, Fold, Source, Peer, Hold, Stage, Withheld} {
			longest[series{name, kind}] = 0
		}
	}
	b.mu.Lock()
	for _, f := range b.found {
		for _, s := range f.stalls {
			if name, live := jobs[s.Generation]; live || s.Generation == (crdt.GenerationID{}) {
				longest[series{name, s.Kind}] = max(longest[series{name, s.Kind}], s.For)
			}
		}
	}
	b.mu.Unlock()
	for of, d := range longest {
		out <- prometheus.MustNewConstMetric(stalledDesc, prometheus.GaugeValue, d.Seconds(), of.job, string(of.kind))
	}
}
