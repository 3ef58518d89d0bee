package sinks

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

const (
	pollEvery = 500 * time.Millisecond
	// waitWithin is how long a wait lasts before it is recorded as failed.
	waitWithin = 10 * time.Second
)

// watch is the series of one kind of sink. An operation waits until all sinks of the kind have the rows that were due at its begin,
// for every key. So one shard that is stuck stops the series.
type watch struct {
	stage  *stage.Stage
	events *stream.Stream
	kind   string
	jobs   []*job
}

func (w *workload) watches() (watches []*watch) {
	// The rows of a global window say nothing of time, and `having` may hide a key's cumulative rows for long.
	jobs := lists.Filter(w.jobs, func(j *job) bool { return j.window == tumbling || j.window == session })
	for _, j := range jobs {
		for _, o := range j.outlets {
			if !slices.ContainsFunc(watches, func(other *watch) bool { return other.kind == o.Kind }) {
				watches = append(watches, &watch{w.stage, w.events, o.Kind, jobs})
			}
		}
	}
	return watches
}

func (w *watch) run(ctx context.Context) {
	closing := newClosing(len(w.events.Ends()), span(w.events, stream.OutOfOrderness+length))
	for clock.Sleep(ctx, pollEvery) {
		due := closing.due(w.events.Records())
		// What was due stays the aim after a failure: a sink that is only behind must be able to reach it.
		for outcome := journal.Failed; len(due) > 0 && outcome != journal.OK; {
			begin := w.stage.Journal.Now()
			if outcome = w.await(ctx, due); ctx.Err() != nil {
				return
			}
			w.stage.Journal.Record("rows in "+w.kind, begin, outcome)
		}
	}
}

func (w *watch) await(ctx context.Context, due times) journal.Outcome {
	ctx, cancel := context.WithTimeout(ctx, waitWithin)
	defer cancel()
	for _, j := range w.jobs {
		for _, o := range j.outlets {
			for o.Kind == w.kind && !w.arrived(ctx, j, o, due) {
				if !clock.Sleep(ctx, pollEvery) {
					return journal.Failed
				}
			}
		}
	}
	return journal.OK
}

func (w *watch) arrived(ctx context.Context, j *job, o outlet.Outlet, due times) bool {
	contents, err := o.Read(ctx)
	return err == nil && lists.All(j.views(contents.Versions, w.stage.Schedule.Topology.Regions()), due.reachedBy)
}

// times has an event time for each key.
type times map[string]int64

// reachedBy reports whether each key has a window that ends after its time. If `having` hides that window, a later one does as well.
func (t times) reachedBy(view []outlet.Version) bool {
	waiting := maps.Clone(t)
	for _, v := range slices.Backward(view) {
		if v.ID.End > waiting[v.ID.Key] {
			if delete(waiting, v.ID.Key); len(waiting) == 0 {
				break
			}
		}
	}
	return len(waiting) == 0
}

// closing follows the logs, to know which events are in windows that have closed.
type closing struct {
	sources int
	after   int64 // how far all sources must be beyond an event
	read    int   // records
	latest  map[oracle.Source]int64
	open    []stream.Event
}

func newClosing(sources int, after int64) *closing {
	return &closing{sources: sources, after: after, latest: map[oracle.Source]int64{}}
}

// due returns the time of each key's last event whose window has closed since the last call. records begin with those of that call.
func (c *closing) due(records []stream.Record) times {
	for _, r := range records[c.read:] {
		source := oracle.Source{Region: r.Region, Partition: r.Partition}
		if e, timed := stream.Timed(r.Value, r.Time.UnixMilli()); timed && e.TS > c.latest[source] { // so it is not late
			c.latest[source], e.Pad = e.TS, ""
			if e.K != stream.Skipped {
				c.open = append(c.open, e)
			}
		}
	}
	c.read = len(records)
	if len(c.latest) < c.sources {
		return nil
	}
	due, closed := times{}, slices.Min(slices.Collect(maps.Values(c.latest)))-c.after
	c.open = slices.DeleteFunc(c.open, func(e stream.Event) bool {
		if e.TS <= closed {
			due[keyOf(e.U)] = max(due[keyOf(e.U)], e.TS)
		}
		return e.TS <= closed
	})
	return due
}
