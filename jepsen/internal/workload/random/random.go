// Package random is the workload of jobs that the seed draws: graphs and scripts, chained and regional, with flat and versioned sinks.
// Operators replace, pause and repair them during faults. Their sinks are judged record by record, and must end with the rows that
// `watershed run` computes from the logs. They are held to the guarantee of docs/reference/delivery.md: their rows must keep coming, and
// consumer groups follow them from region to region. Beside them run probes, for the shorter times that the README promises.
package random

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "random", About: "random graphs and scripts with flat and versioned sinks, which operators change during faults",
	NeedsKafka: true, Elastic: true, OffersJobs: true, Recordable: true, New: paced("random", time.Second)}

// Slow is the same at a pace that lets the simulator play days.
var Slow = stage.Kind{Name: "slow", About: "the same with minutes for seconds, for schedules of many hours",
	NeedsKafka: true, Elastic: true, OffersJobs: true, OnRequest: true, New: paced("slow", time.Minute)}

// deliveryFormat is the shard format that brings the guarantees by which the sinks are judged.
const deliveryFormat = 17

type workload struct {
	stage *stage.Stage
	pace
	defaults
	inputs   *inputs
	probes   []*probe
	jobs     []*job
	webhook  *outlet.Endpoint
	rejected *stream.Topic
}

// pace names a workload's topics and jobs, and scales all their times.
type pace struct {
	prefix string
	unit   time.Duration
}

func paced(prefix string, unit time.Duration) func(*stage.Stage) (stage.Workload, error) {
	return func(s *stage.Stage) (stage.Workload, error) {
		if s.Formats[0] < deliveryFormat {
			return nil, fmt.Errorf("its guarantees need format %d: %w", deliveryFormat, errors.ErrUnsupported)
		}
		w := &workload{stage: s, pace: pace{prefix, unit}}
		w.defaults = defaults{defaultForms: s.Schedule.Forms == schedule.DefaultForms, ofInit: s.Schedule.Timeouts == schedule.InitTimeouts, sharedTarget: s.Schedule.Size.Sinks > 1}
		w.parallelism = s.Schedule.Size.Parallelism
		if w.parallelism == 0 && !w.defaultForms { // so that half of the seeds have wide jobs
			w.parallelism = s.Schedule.Size.Shards
		}
		if len(s.Cluster.With(cluster.Spare)) > 0 {
			w.growsFor = s.Schedule.Length.Round(time.Second)
		}
		w.partialByDefault = len(s.Schedule.Workloads) == 1 && (w.defaultForms || s.Design(prefix+" defaults").IntN(2) == 0)
		for _, drawn := range drawJobs(s.Design(prefix+" jobs"), w.pace, w.defaults, s.Schedule.Size.Jobs) {
			drawn.drawOrder(s.Design(drawn.name + " order"))
			j, err := w.newJob(drawn)
			if err != nil {
				return nil, err
			}
			w.jobs = append(w.jobs, j)
		}
		var err error
		w.webhook, err = outlet.SharedEndpoint(s)
		return w, err
	}
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	w.rejected, err = stream.NewTopic(ctx, w.stage, "watershed-rejected", 1)
	if err != nil {
		return err
	}
	endpoints := w.stage.Cluster.DataRegions()[0].Nodes.Endpoints()
	if w.partialByDefault && w.stage.Past == nil {
		after := partialAfter
		if w.ofInit {
			after = initPartialAfter
		}
		if _, err := w.stage.Cluster.Command(ctx, endpoints, "job", "defaults", "--unreachable", "partial="+w.stage.Partial(after)); err != nil {
			return err
		}
	}
	w.inputs, err = newInputs(ctx, w.stage, w.pace, lists.Map(w.jobs, func(j *job) *spec { return j.spec }))
	if err != nil {
		return err
	}
	for _, j := range w.jobs {
		for _, r := range w.stage.Cluster.LogRegions() {
			if err := j.createTopic(ctx, r); err != nil {
				return err
			}
		}
		creates, err := w.stage.Creates(j.name, j.file(0))
		if creates {
			_, err = w.stage.Cluster.Command(ctx, endpoints, "job", "apply", j.path(0))
		}
		if err != nil {
			return err
		}
		w.stage.AddJob(j)
		if w.stage.HasGuarantee() {
			j.probeBeats()
			j.drawGroups()
		}
	}
	if w.ofInit { // the probes' bounds are for shorter timeouts
		return nil
	}
	return w.startProbes(ctx)
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	for _, p := range w.probes {
		all.Go(func() { p.watch(ctx) })
	}
	for _, j := range w.jobs {
		all.Go(func() { j.keepResumed(ctx) })
		for _, g := range j.groups {
			all.Go(func() { g.travel(ctx) })
		}
	}
	if w.stage.HasGuarantee() {
		all.Go(func() { w.balance(ctx) })
	}
	w.inputs.produce(ctx)
	all.Wait()
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	finished := lists.Concurrently(w.jobs, func(j *job) bool {
		return j.finishRescale(ctx) && j.awaitStanding(ctx) && j.finishPause(ctx) && j.finishReplacement(ctx)
	})
	if lists.All(finished, func(ok bool) bool { return ok }) && w.inputs.end(ctx) {
		lists.Concurrently(w.jobs, func(j *job) bool { return j.check(ctx) })
	}
}
