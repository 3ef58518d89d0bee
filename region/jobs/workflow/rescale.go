package workflow

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// The pauses between two surveys of a rescale: while its job is stopped, and at most otherwise.
	stoppedEvery, rescaleEvery = 20 * time.Millisecond, 2 * time.Second
	// checkpointWithin bounds a region's checkpoint. The next try does not upload the same files again.
	checkpointWithin = 10 * time.Minute
)

// awaitRescale returns the next edit of a Lineage that is Rescaling, once it is due.
func (w *Runner) awaitRescale(ctx context.Context, l catalog.Lineage) (next catalog.Lineage, due bool) {
	x := switching.NewRescaler(l, time.Now())
	backoff := clock.Backoff{First: stoppedEvery, Last: rescaleEvery}
	if l.Rescale.Stopped() {
		backoff.Last = stoppedEvery
	}
	for !due && backoff.Sleep(ctx) {
		next, due = w.stepRescale(ctx, l, x)
	}
	if ctx.Err() != nil {
		return l, false
	}
	r := next.Rescale
	w.Logger.Info("a rescale goes on", "job", l.Job, "parallelism", r.ToShards.Count, "phase", r.Phase, "waits_for", r.WaitsFor, "failure", r.Failure)
	return next, true
}

// stepRescale asks the regions once.
func (w *Runner) stepRescale(ctx context.Context, l catalog.Lineage, x *switching.Rescaler) (next catalog.Lineage, due bool) {
	r := l.Rescale
	if why := switching.Disrupted(w.catalog(), r); why != "" && r.Pending() {
		return switching.Fail(l, why, time.Now()), true
	}
	if r.Phase == catalog.Copying {
		if err := w.Calls.CheckDisks(ctx); err != nil {
			return switching.Fail(l, err.Error(), time.Now()), true
		}
	}
	v, err := w.survey(ctx, l, nil)
	if err != nil {
		return x.Unanswered(status.Convert(err).Message(), time.Now())
	}
	lag := ""
	if r.Phase == catalog.Copying && !w.caughtUp(ctx, l) {
		lag = "the new shards to catch up with the old ones"
	}
	next, due = x.Step(v, lag, time.Now())
	if due && r.Phase == catalog.Aligning && next.Rescale.Phase == catalog.HandingOver && w.wasSplitByUpgrade(r) {
		return switching.Fail(l, "an upgrade has changed the job's rules during the rescale; run the rescale again", time.Now()), true
	}
	if due && next.Rescale.Phase == catalog.Done {
		if region := w.checkpointAll(ctx, l); region != "" {
			next, due = x.Wait("a checkpoint of region "+region, time.Now())
			if !due { // a try that fails for one shard still uploads the others
				clock.Sleep(ctx, min(time.Since(time.UnixMilli(r.EndedAt))/2, checkpointWithin))
			}
		}
	}
	return next, due
}

// wasSplitByUpgrade reports whether an upgrade has found a generation and its copy at different offsets. Their rows may then differ,
// and only the sinks of a replay are verified after the switch.
func (w *Runner) wasSplitByUpgrade(r *catalog.Rescale) bool {
	st := w.Router.State(0)
	from, to := st.Generation(r.From), st.Generation(r.To)
	return r.Copies() && from != nil && to != nil && cutoversDiffer(from.Plan.Rules, from.Points(), to.Points())
}

// cutoversDiffer reports whether two generations have reached an offset with different crdt.Cutovers. One that has read nothing under
// the rules yet has its cutover where it stands.
func cutoversDiffer(rules uint32, a, b crdt.Frontier) bool {
	for source, p := range a {
		q, ok := b[source]
		p.Follow(rules)
		q.Follow(rules)
		if ok && p.Offset == q.Offset && p.Cutover != q.Cutover {
			return true
		}
	}
	return false
}

// caughtUp reports whether the new generation of a rescale has reached the old one in every region.
func (w *Runner) caughtUp(ctx context.Context, l catalog.Lineage) bool {
	all, err := w.checkProgress(ctx, l, catalog.Hold{To: l.Rescale.To})
	return all && err == nil
}

// checkpointAll has every region of a job make a checkpoint, and returns one that has not, or "". A region that is restored from an
// earlier one needs the old generation.
func (w *Runner) checkpointAll(ctx context.Context, l catalog.Lineage) string {
	ctx, cancel := context.WithTimeout(ctx, checkpointWithin)
	defer cancel()
	in := &peerv1.SurveyRequest{Hello: w.hello(), Job: l.Job, Lineage: l.At[:], Checkpoint: true}
	for _, r := range w.asked(l, nil) {
		err := w.Calls.AtRegion(ctx, r.Name, func(ctx context.Context, there grpc.ClientConnInterface) error {
			_, err := w.surveyAt(ctx, there, in)
			return err
		})
		if err != nil {
			w.Logger.Warn("a rescale keeps the old state until a checkpoint succeeds", "job", l.Job, "region", r.Name, "error", err)
			return r.Name
		}
	}
	return ""
}
