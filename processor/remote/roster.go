package remote

import (
	"context"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Roster is a Set whose processors change while they are called. The zero Roster has none. It is safe for concurrent use.
type Roster struct {
	mu       sync.Mutex
	listed   Set
	unlisted Set // asked for what no listed one serves; the latest first
	draining Set // not asked any more
	calls    map[*Processor]int
}

// List makes these the processors that are asked first. Those that were listed before run on until Prune ends them.
func (r *Roster) List(listed Set) {
	r.mu.Lock()
	defer r.mu.Unlock()
	dropped := slices.DeleteFunc(slices.Clone(r.listed), func(p *Processor) bool { return slices.Contains(listed, p) })
	r.listed, r.unlisted = slices.Clone(listed), slices.Concat(dropped, r.unlisted)
}

// Prune ends the unlisted processors that are not needed, once their calls have returned. One is needed while it alone has a
// function that one of the jobs calls, or that a listed processor which does not serve yet may turn out to have. Prune returns
// the processors that it has ended, and those that are needed.
func (r *Roster) Prune(jobs []*plan.Plan) (ended, needed Set) {
	r.mu.Lock()
	asked := slices.DeleteFunc(slices.Clone(r.listed), func(p *Processor) bool { return !p.Serves() })
	starting := len(asked) < len(r.listed)
	called := calledBy(jobs)
	for _, p := range r.unlisted {
		only := func(w *wanted) bool {
			return p.has(w) && !slices.ContainsFunc(asked, func(q *Processor) bool { return q.has(w) })
		}
		if slices.ContainsFunc(called, only) || starting && slices.ContainsFunc(p.offers(), only) {
			asked, needed = append(asked, p), append(needed, p)
		} else {
			r.draining = append(r.draining, p)
		}
	}
	r.unlisted = slices.Clone(needed)
	r.draining = slices.DeleteFunc(r.draining, func(p *Processor) bool {
		idle := r.calls[p] == 0
		if idle {
			ended = append(ended, p)
		}
		return idle
	})
	r.mu.Unlock()
	ended.Close()
	return ended, needed
}

// calledBy returns the functions and folds of jobs.
func calledBy(jobs []*plan.Plan) (called []*wanted) {
	for _, j := range jobs {
		for _, in := range j.Sources() {
			if in.Process != nil {
				called = append(called, wantedFunction(in.Process))
			}
		}
		if j.Needs().Processor {
			called = append(called, wantedFold(j.Fold))
		}
	}
	return called
}

// description returns what the processor has last said of itself, or nil.
func (p *Processor) description() *processorv1.DescribeResponse {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.described
}

func (p *Processor) has(w *wanted) bool {
	d := p.description()
	if d == nil {
		return false
	}
	_, err := w.in(d)
	return err == nil
}

// offers returns the processor's functions and folds, as a job would ask for them.
func (p *Processor) offers() (offered []*wanted) {
	d := p.description()
	for i, f := range slices.Concat(d.GetFunctions(), d.GetFolds()) {
		offered = append(offered, &wanted{Process: plan.Process{Processor: d.Name, Function: f.Name, Version: uint16(f.Version)},
			fold: i >= len(d.Functions), takes: Fields(f.Takes), gives: Fields(f.Gives)})
	}
	return offered
}

// Close ends all processors.
func (r *Roster) Close() {
	r.mu.Lock()
	all := slices.Concat(r.listed, r.unlisted, r.draining)
	r.mu.Unlock()
	all.Close()
}

// asked returns the processors that take calls, in the order in which they are asked.
func (r *Roster) asked() Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.listed, r.unlisted)
}

// hold returns the processor for a call. It is not ended before release is called.
func (r *Roster) hold(w *wanted) (*Processor, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, err := slices.Concat(r.listed, r.unlisted).find(w)
	if err != nil {
		return nil, err
	}
	if r.calls == nil {
		r.calls = map[*Processor]int{}
	}
	r.calls[p]++
	return p, nil
}

func (r *Roster) release(p *Processor) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls[p]--
	if r.calls[p] == 0 {
		delete(r.calls, p)
	}
}

// Call is Set.Call.
func (r *Roster) Call(ctx context.Context, process *plan.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	p, err := r.hold(wantedFunction(process))
	if err != nil {
		return nil, err
	}
	defer r.release(p)
	return p.Call(ctx, process, records)
}

// Fold is Set.Fold.
func (r *Roster) CallFold(ctx context.Context, j *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	p, err := r.hold(wantedFold(j.Fold))
	if err != nil {
		return nil, err
	}
	defer r.release(p)
	return p.CallFold(ctx, j, parts)
}

// Try is Set.Try.
func (r *Roster) Try(ctx context.Context, j *plan.Plan, c fold.Case) ([]fold.Reply, error) {
	p, err := r.hold(wantedFold(j.Fold))
	if err != nil {
		return nil, err
	}
	defer r.release(p)
	return p.Try(ctx, j, c)
}

// Functions is Set.Functions.
func (r *Roster) Functions() map[string]string { return r.asked().Functions() }

// Check is Set.Check.
func (r *Roster) Check(ctx context.Context, process *plan.Process) error {
	return r.asked().Check(ctx, process)
}

// CheckFold is Set.CheckFold.
func (r *Roster) CheckFold(ctx context.Context, f *plan.Fold) error {
	return r.asked().CheckFold(ctx, f)
}
