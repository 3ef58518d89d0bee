package folding

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/stall"
)

// gated is a function and a sink that hang without an error. The function answers for one key each time that it is let.
type gated struct {
	fold.Caller
	emit.Opener
	answer, open chan struct{}
}

func (g gated) CallFold(ctx context.Context, j *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	if err := clock.Await(ctx, g.answer); err != nil {
		return nil, err
	}
	return g.Caller.CallFold(ctx, j, parts[:1])
}

func (g gated) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	if err := clock.Await(ctx, g.open); err != nil {
		return nil, err
	}
	return g.Opener.Open(ctx, spec)
}

func TestAStepAndItsRowsAreDueWhileTheyHangAndEachAnswerIsProgress(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	g := gated{&r.function, s, make(chan struct{}), make(chan struct{})}
	r.bring("a", some(0, 20, 3, 0)...)
	r.pass(1000)
	f, _ := r.lead(s, func(f *Folding) { f.c.Functions, f.c.Sinks = g, g })
	due := func(want ...string) {
		t.Helper()
		r.await(fmt.Sprintf("%q to be due", want), func() bool {
			return slices.Equal(want, lists.Map(f.Due(), func(s stall.Observation) string { return fmt.Sprint(s.Kind, " ", s.Subject, " ", s.Steps, s.Cause) }))
		})
	}
	due("fold p.chain 0")
	g.answer <- struct{}{}
	due("fold p.chain 1")
	close(g.answer)
	due("rows kafka 0")
	close(g.open)
	due()
	r.expect(1000, s)
}
