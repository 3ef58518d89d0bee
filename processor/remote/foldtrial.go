package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Try implements fold.CrashIsolator.
func (p *Processor) Try(ctx context.Context, j *plan.Plan, c fold.Case) (replies []fold.Reply, _ error) {
	if p.cfg.Socket != "" || isTransient(c.Failed) {
		return nil, c.Failed
	}
	f, err := p.foldOf(ctx, j)
	if err != nil {
		return nil, err
	}
	canaries, err := p.foldCanaries(j, f, c.Others)
	if err != nil {
		return nil, err
	}
	if len(canaries) == 0 {
		return nil, fmt.Errorf("%w; %w", c.Failed, fold.ErrNoCanary)
	}
	proved, err := p.prove(ctx, f.Name, true, func(fresh *Processor) (ended bool, err error) {
		if !slices.ContainsFunc(canaries, func(r *processorv1.FoldRequest) bool { return fresh.answers(ctx, r) }) {
			return false, fmt.Errorf("the UDF server fails on other events too, so this event is not skipped: %w", c.Failed)
		}
		replies, err = fresh.fold(ctx, j, f, []fold.Part{c.Suspect})
		return errors.Is(err, fold.ErrNoAnswer) && !resumable(err), err
	})
	if proved {
		return nil, fmt.Errorf("%w: %w", fold.ErrProved, err)
	}
	return replies, err
}

// foldCanaries returns the requests to send before the suspect's: one that the fold has answered, and those of other keys.
func (p *Processor) foldCanaries(j *plan.Plan, f *processorv1.Function, others []fold.Part) (list []*processorv1.FoldRequest, _ error) {
	p.mu.Lock()
	known := p.mu.foldCanaries[f.Name]
	p.mu.Unlock()
	if known != nil {
		list = append(list, known)
	}
	for i := range others {
		r, err := foldRequest(j, Fields(f.Takes), others[i:i+1])
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}

// answers reports whether the fold answers a request of one key without a refusal: an SDK may refuse without calling it.
func (p *Processor) answers(ctx context.Context, r *processorv1.FoldRequest) bool {
	c := &foldCall{request: r, done: make(chan error, 1)}
	return p.sendFold(ctx, c) == nil && len(c.response.Keys) == 1 && len(c.response.Keys[0].GetRefusals()) == 0
}
