package folding

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

// Due lists the folds that have a step to make, and their outlets that have rows to send. Only the shard's state decides that,
// whether or not their runners run.
func (f *Folding) Due() (list []stall.Observation) {
	st := f.c.Replica.State()
	for _, g := range st.Generations() {
		if !g.Plan.Needs().Owner || !st.Owns() {
			continue
		}
		var due []stall.Observation
		err := f.withSnapshot(func(snap *shard.Snapshot) error {
			v, err := snap.Fold(g.ID, logEnd)
			if err == nil {
				due, err = dueOf(g, v)
			}
			return err
		})
		if err != nil {
			due = []stall.Observation{{Part: stepsOf(g), Due: stall.Endless, What: "its state can't be read", Cause: err.Error()}}
		}
		if r, runs := f.runners.Runner(g.ID); runs {
			r.explain(due)
		}
		list = append(list, due...)
	}
	return list
}

func stepsOf(g *shard.Generation) stall.Part {
	return stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Fold, Subject: g.Plan.Fold.Call()}}
}

// dueOf returns what is due of one fold. Each entry of a step is progress.
func dueOf(g *shard.Generation, v *foldlog.View) (list []stall.Observation, err error) {
	if end := min(g.Partial, fold.LastTime+1); v.Open != nil || end > v.Done.End || v.Done.Lags(g.Points()) {
		list = append(list, stall.Observation{Part: stepsOf(g), Done: int64(v.Expect.Version.Position), Due: stall.Endless,
			Pace: time.Duration(g.Plan.Fold.Every) * time.Millisecond,
			What: "events before " + time.UnixMilli(end).UTC().Format(time.RFC3339Nano) + " are not all folded"})
	}
	sent, err := v.Sent()
	if err != nil {
		return nil, err
	}
	for _, outlet := range g.Plan.FoldOutlets() {
		if at := sent.Of(outlet); at.Chunks < v.Written.Chunks {
			list = append(list, stall.Observation{Part: stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Rows, Subject: outlet}},
				Done: int64(at.Chunks), Due: int64(v.Written.Chunks), Pace: time.Duration(g.Plan.Emit.Every(outlet)) * time.Millisecond,
				What: fmt.Sprintf("rows of the fold are not sent (%d)", v.Written.Rows-at.Rows)})
		}
	}
	return list, nil
}

// explain adds what the runner knows of due work: its small steps, and why it waits.
func (r *runner) explain(due []stall.Observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range due {
		s, task := &due[i], stepping
		if s.Kind == stall.Rows {
			task = s.Subject
		}
		s.Cause = cmp.Or(s.Cause, strings.TrimPrefix(r.mu.waits[task], task+": "))
		if steps := r.steps[task]; steps != nil {
			s.Steps = steps.Total()
		}
		if sender, ok := lists.Find(r.senders, func(s *sender) bool { return s.name == task }); ok {
			s.Waiting = sender.outlet.Waiting()
			if s.Cause != "" {
				s.FailedAt = sender.outlet.FailedAt()
			}
		}
	}
}

// countingFunctions are a fold's functions, whose answers count as steps.
type countingFunctions struct {
	fold.Caller
	steps *stall.Steps
	work  *meter.Task
}

// CallFold implements fold.Caller.
func (c countingFunctions) CallFold(ctx context.Context, j *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	c.work.Set(meter.Function)
	defer c.work.Set(meter.Idle)
	replies, err := c.Caller.CallFold(ctx, j, parts)
	if err == nil {
		c.steps.Step()
	}
	return replies, err
}
