package switching

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// firstPause is how long the first attempt of a rescale may stop its job. Each further one gets as much more, up to longestPause.
	firstPause, longestPause = 5 * time.Second, 30 * time.Second
	// longestStall ends any attempt that makes no progress. More time would not help with a broker or a sink that hangs.
	longestStall = 5 * time.Second
	// longestRest bounds the time between two attempts, which doubles.
	longestRest = 10 * time.Minute
	// noteAfter is how long a rescale waits for something, at least, before the catalog says for what.
	noteAfter = 5 * time.Second
)

// Rescaler decides the next edit of a Lineage that is Rescaling, from one survey after the other.
type Rescaler struct {
	lineage  catalog.Lineage
	began    time.Time // when it was made
	paused   time.Time // since when the old generation has read nothing
	caughtUp time.Time // since when only the new one's watermark is behind
	goal     int64     // the old one's at that time
	last     progress  // in the last survey
	moved    time.Time // when the phase last made progress
	quiet    int       // surveys in a row in which nothing was left to do
}

// progress is how far a job that is stopped has come.
type progress struct {
	oldUnread, newUnread int64
	batches              uint64
}

// NewRescaler returns the Rescaler of a Lineage.
func NewRescaler(l catalog.Lineage, now time.Time) *Rescaler {
	return &Rescaler{lineage: l, began: now, moved: now, paused: time.UnixMilli(min(l.Rescale.PausedAt, now.UnixMilli()))}
}

// Step takes a survey, and returns the next Lineage if it is due. lag says in what the new generation is behind, in the phase Copying.
func (x *Rescaler) Step(v View, lag string, now time.Time) (next catalog.Lineage, due bool) {
	r := x.lineage.Rescale
	from, to := v.generation(r.From), v.generation(r.To)
	waits := cmp.Or(to.WaitsFor, from.WaitsFor, lag)
	switch {
	case r.Phase == catalog.Switched && waits == "":
		return x.lineage.Without(r.From), true
	case r.Phase == catalog.Switched:
		return x.Wait(waits, now)
	case from.Rate == 0 || to.Rate == 0:
		return x.waitSurveyed("the job to be resumed", now)
	case r.Phase == catalog.Copying:
		return x.prepare(from, to, waits, now)
	}
	return x.align(from, to, waits, now)
}

// prepare stops the job once that promises to be short.
func (x *Rescaler) prepare(from, to *Generation, waits string, now time.Time) (catalog.Lineage, bool) {
	r := x.lineage.Rescale
	if !r.Copies() && to.WholeFrom != NotBegun && to.WholeFrom > max(to.ReadsFrom(), from.begins()) {
		return Fail(x.lineage, "the topics no longer have all records that the job's state was made of", now), true
	}
	if waits != "" {
		return x.waitSurveyed(waits, now)
	}
	if x.caughtUp.IsZero() {
		x.caughtUp, x.goal = now, from.Due
	}
	// Otherwise no window would close after the switch until then. Where all partitions are idle, it may never get there by itself.
	if to.Due < x.goal && now.Sub(x.caughtUp) < idleAfter(to.Job) {
		return x.Wait("silent partitions to count as idle on the new shards", now)
	}
	if r.Attempt > 0 && now.Sub(x.paused) < min(firstPause<<min(r.Attempt, 10), longestRest) {
		return x.lineage, false
	}
	x.paused = now
	return x.enter(catalog.Pausing, catalog.Stop{}), true
}

// idleAfter returns when all silent partitions of a job count as idle, within reason.
func idleAfter(j *plan.Plan) time.Duration {
	ms := slices.Max(lists.Map(j.Sources(), func(in plan.Input) int64 { return in.IdleAfter }))
	return time.Duration(min(ms, longestRest.Milliseconds())) * time.Millisecond
}

// align is Step while the job is stopped.
func (x *Rescaler) align(from, to *Generation, waits string, now time.Time) (catalog.Lineage, bool) {
	r := x.lineage.Rescale
	x.noteProgress(from, to, now)
	stop := r.Stop.Max(from.nextStop()).Max(to.nextStop())
	switch passed := !stop.Equal(r.Stop); {
	case passed && (r.Phase == catalog.HandingOver || x.overdue(now)):
		return x.resume("all workers to stop"), true
	case passed || r.Phase == catalog.Pausing:
		return x.enter(catalog.Aligning, stop), true
	case waits != "":
		return x.Wait(waits, now)
	case len(from.Senders) < from.Shards.Count:
		return x.Wait("each old shard to have an owner", now)
	}
	// A shard that has answered may still be fed by one that answers later. So a survey proves only that one more stage is at rest.
	x.quiet++
	switch {
	case r.Phase == catalog.Aligning && x.quiet >= len(from.Job.Stages):
		next := x.enter(catalog.HandingOver, stop)
		next.Rescale.EpochStep = shard.EpochStep(from.HighestEpoch, to.LowestEpoch)
		return next, true
	case r.Phase == catalog.HandingOver && x.quiet >= 2:
		return x.lineage.Rescaled(now.UnixMilli()), true
	}
	return x.lineage, false
}

// noteProgress compares a survey with the last one.
func (x *Rescaler) noteProgress(from, to *Generation, now time.Time) {
	p := progress{from.Unread, to.Unread, from.Batches}
	if p.oldUnread < x.last.oldUnread { // it works off a backlog that the new one has passed, and its sinks get rows meanwhile
		x.paused = now
	}
	// Once all records are read, the stages depend on nothing outside the nodes.
	computing := (from.Computing || to.Computing) && p.oldUnread+p.newUnread == 0
	if computing || p != x.last {
		x.last, x.moved = p, now
	}
}

func (a Extent) nextStop() catalog.Stop { return catalog.Stop{Offsets: a.Read, Times: a.Times} }

// Wait takes the place of a Step that can't be made. In time it lets a job that is stopped go on, or else records the cause.
func (x *Rescaler) Wait(what string, now time.Time) (next catalog.Lineage, due bool) {
	r := x.lineage.Rescale
	x.quiet = 0
	if r.Stopped() {
		return x.resume(what), x.overdue(now)
	}
	next = x.lineage.Clone()
	next.Rescale.WaitsFor = clip(what)
	// The catalog keeps every entry, so they get rarer as the rescale gets older.
	return next, clip(what) != r.WaitsFor && now.Sub(x.began) >= max(noteAfter, x.began.Sub(time.UnixMilli(r.BeganAt))/8)
}

// waitSurveyed is Wait after all regions have answered. Old writers that were fenced before a restore wait to hear of that.
func (x *Rescaler) waitSurveyed(what string, now time.Time) (next catalog.Lineage, due bool) {
	next, due = x.Wait(what, now)
	if r := x.lineage.Rescale; r.Phase != catalog.Copying || r.Unswitched {
		return next, due
	}
	next.Rescale.Unswitched = true
	return next, now.Sub(x.began) >= noteAfter
}

// Unanswered is Wait after a survey has failed. It ends a handoff at once, since the sinks that an owner writes can't fail over
// without the outcome. In the earlier phases, regions read on by themselves.
func (x *Rescaler) Unanswered(what string, now time.Time) (next catalog.Lineage, due bool) {
	if x.lineage.Rescale.Phase == catalog.HandingOver {
		return x.resume(what), true
	}
	return x.Wait(what, now)
}

func (x *Rescaler) overdue(now time.Time) bool {
	allowed := min(time.Duration(x.lineage.Rescale.Attempt+1)*firstPause, longestPause)
	return now.Sub(x.paused) >= allowed || now.Sub(x.moved) >= longestStall
}

func (x *Rescaler) enter(phase catalog.Phase, stop catalog.Stop) catalog.Lineage {
	next := x.lineage.Clone()
	r := next.Rescale
	r.Phase, r.Stop, r.WaitsFor, r.PausedAt = phase, stop, "", x.paused.UnixMilli()
	r.Unswitched = false
	return next
}

// resume gives up an attempt.
func (x *Rescaler) resume(waits string) catalog.Lineage {
	next := x.enter(catalog.Copying, catalog.Stop{})
	next.Rescale.Attempt++
	next.Rescale.WaitsFor = clip("another attempt to switch, after waiting too long for " + waits)
	return next
}

// TakeOver returns the first edit of a new owner of the catalog. After `owner force` it may lack an entry by which the former one has
// switched, and then sinks have rows that the old generation's could not replace.
func (x *Rescaler) TakeOver(now time.Time) catalog.Lineage {
	switch r := x.lineage.Rescale; {
	case r.Phase == catalog.HandingOver:
		next := x.lineage.Rescaled(now.UnixMilli())
		next.Rescale.Forced = true
		return next
	case r.Stopped():
		return x.resume("the region that owned the catalog")
	}
	return x.lineage
}

// Fail returns the Lineage in which a rescale that has not switched is cancelled for a reason.
func Fail(l catalog.Lineage, why string, now time.Time) catalog.Lineage {
	next := l.Without(l.Rescale.To)
	next.Rescale.Failure, next.Rescale.EndedAt = clip(why), now.UnixMilli()
	return next
}

// Disrupted says why a rescale can't switch any more, or returns "". Nobody could bring both generations to the same offsets in a
// log that has been lost since it began.
func Disrupted(reg *catalog.Catalog, r *catalog.Rescale) string {
	for _, e := range reg.After(reg.PositionOf(r.To)) {
		switch e.Op {
		case catalog.RegionLeaves, catalog.RegionRemoved:
			return "a region has left the deployment meanwhile"
		case catalog.LogSealed:
			return "a partition was sealed meanwhile"
		}
	}
	return ""
}

func clip(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), catalog.MaxRescaleText)], "")
}
