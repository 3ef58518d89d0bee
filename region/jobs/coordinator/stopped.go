package coordinator

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/log"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// causeOf returns why a worker has stopped a source, or "" if it has not.
func causeOf(sr *regionv1.SourceReport) log.Cause {
	switch {
	case sr.GetStopped() == "":
		return ""
	case len(sr.GetStopCause()) > shard.MaxCause:
		return log.OtherCause
	}
	return log.Cause(sr.GetStopCause()).OrFrom(sr.GetStopped())
}

// boundHalt returns a report's halt, which may be nil, within bounds.
func boundHalt(h *watershedv1.Halt) *watershedv1.Halt {
	if h != nil {
		h.Reason = shorten(h.GetReason())
	}
	return h
}

// Halts returns the records at which the workers have halted their sources. Nobody changes them.
func (c *Coordinator) Halts() map[Task]*watershedv1.Halt {
	c.mu.Lock()
	defer c.mu.Unlock()
	halts := map[Task]*watershedv1.Halt{}
	for t, s := range c.mu.reported {
		if s.Halt != nil {
			halts[t] = s.Halt
		}
	}
	return halts
}

// stopped returns why a source is stopped, or "" if it is not, and whether it resumes once its log fits again.
func stopped(reg *catalog.Catalog, t Task) (reason string, mends bool) {
	s, _ := lists.Find(reg.Stopped(t.Generation), func(s catalog.Stopped) bool { return s.Source == t.Source })
	return s.Reason, log.Cause(s.Cause).OrFrom(s.Reason).Mends()
}

// Unfit reports whether a job has stopped reading one of the region's logs because that no longer fits.
func Unfit(state *shard.State, of crdt.Source) bool {
	return slices.ContainsFunc(state.Generations(), func(g *shard.Generation) bool {
		return slices.ContainsFunc(state.Catalog().Stopped(g.ID), func(s catalog.Stopped) bool {
			return catalog.LogOf(s.Source) == of && log.Cause(s.Cause).OrFrom(s.Reason).Mends()
		})
	})
}

// resume restarts a source that was stopped because of its log, after its worker has found that the log fits again. (A
// worker that has not heard of the stop yet also reports that it reads the source.)
func (c *Coordinator) resume(ctx context.Context, t Task) {
	reason, mends := stopped(c.catalog(), t)
	if !mends {
		return
	}
	if c.propose(ctx, 0, &shard.SourceResumed{Generation: t.Generation, Source: t.Source}) {
		c.o.Logger.Warn("a source resumes: its log fits again", "source", t.Source, "was", phrases.ForLog(c.o.Logger, reason))
	}
}

// stop records that a source's log does not fit its point, and logs an error.
func (c *Coordinator) stop(ctx context.Context, t Task, reason string, cause log.Cause) {
	if earlier, _ := stopped(c.catalog(), t); earlier != "" {
		return
	}
	c.o.Logger.Error("a source is stopped: the partition no longer matches what was read from it", "source", t.Source, "reason", phrases.ForLog(c.o.Logger, reason))
	c.propose(ctx, 0, &shard.SourceStopped{Generation: t.Generation, Source: t.Source, Reason: shorten(reason), Cause: string(cause)})
}
