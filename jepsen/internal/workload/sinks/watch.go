package sinks

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

const (
	pollEvery = 500 * time.Millisecond
	// rowsWithin covers `partial`, a takeover, a batch of files, and the pauses between polls.
	rowsWithin = 8 * time.Second
	// eventsToNextRow is how many of a key's events in one region nearly always give a row.
	eventsToNextRow = 10
	// waitWithin is how long a wait lasts before it is recorded as failed.
	waitWithin = 10 * time.Second
)

// watch is the series of one kind of sink. An operation waits until all sinks of the kind have the rows that were due at its begin,
// for every key. So one shard that is stuck stops the series. Its jobs have `partial`, so a lost region must not.
type watch struct {
	stage  *stage.Stage
	events *stream.Stream
	kind   string
	series string
	jobs   []*job
}

func (w *workload) watches() (watches []*watch) {
	// The rows of a global window say nothing of time, and `having` may hide a key's cumulative rows for long.
	jobs := lists.Filter(w.jobs, func(j *job) bool { return j.window == tumbling || j.window == session })
	// A due row may be hidden, or its event may lie in a lost region. The key's next row then stands in for it.
	within := rowsWithin + eventsToNextRow*time.Duration(w.keys())*time.Second/time.Duration(w.stage.Schedule.Size.Rate)
	for _, j := range jobs {
		for _, o := range j.outlets {
			if !slices.ContainsFunc(watches, func(other *watch) bool { return other.kind == o.Kind }) {
				watches = append(watches, &watch{w.stage, w.events, o.Kind, o.Promise(w.stage.Journal, "", within), jobs})
			}
		}
	}
	return watches
}

func (w *watch) run(ctx context.Context) {
	closing := newClosing(w.stage.Schedule.Size.Partitions, span(w.events, stream.OutOfOrderness+length))
	for clock.Sleep(ctx, pollEvery) {
		due := closing.due(w.events.Records())
		// What was due stays the aim after a failure: a sink that is only behind must be able to reach it.
		for outcome := journal.Failed; len(due) > 0 && outcome != journal.OK; {
			begin := w.stage.Journal.Now()
			if outcome = w.await(ctx, due); ctx.Err() != nil {
				return
			}
			w.stage.Journal.Record(w.series, begin, outcome)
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
	contents, err := o.Peek(ctx)
	return err == nil && lists.All(j.views(contents.Versions, w.sending()), due.reachedBy)
}

// sending returns the regions that are well now.
func (w *watch) sending() []string {
	return lists.Filter(cluster.Names(w.stage.Cluster.DataRegions()), func(region string) bool {
		return w.stage.Journal.IsPromised(journal.Terms{Region: region})
	})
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

// closing follows the logs, to know which events are in windows that the partitions of some region have closed.
type closing struct {
	sources int                      // of each region
	after   int64                    // how far all of them must be beyond an event
	read    int                      // records
	latest  map[string]map[int]int64 // by region and partition
	open    []stream.Event
}

func newClosing(sources int, after int64) *closing {
	return &closing{sources: sources, after: after, latest: map[string]map[int]int64{}}
}

// due returns the time of each key's last event whose window has closed since the last call. records begin with those of that call.
func (c *closing) due(records []stream.Record) times {
	for _, r := range records[c.read:] {
		if c.latest[r.Region] == nil {
			c.latest[r.Region] = map[int]int64{}
		}
		latest := c.latest[r.Region]
		if e, timed := stream.Timed(r.Value, r.Time.UnixMilli()); timed && e.TS > latest[r.Partition] { // so it is not late
			latest[r.Partition] = e.TS
			e.Pad = ""
			if e.K != stream.Skipped {
				c.open = append(c.open, e)
			}
		}
	}
	c.read = len(records)
	closed := int64(math.MinInt64)
	for _, latest := range c.latest {
		if len(latest) == c.sources {
			closed = max(closed, slices.Min(slices.Collect(maps.Values(latest)))-c.after)
		}
	}
	due := times{}
	c.open = slices.DeleteFunc(c.open, func(e stream.Event) bool {
		if e.TS <= closed {
			due[keyOf(e.U)] = max(due[keyOf(e.U)], e.TS)
		}
		return e.TS <= closed
	})
	return due
}
