package bounded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// Failed is the Outcome of rows for which derive or having fails, in a job that defines the result as null.
const Failed = "failed"

// ErrWithheld is the error of a run in which a row would be truncated or wrongly null.
var ErrWithheld = errors.New("a row can't be computed")

var errFailsInTable = errors.New("an expression fails for a row of a table")

// rowsOf calls emit for each row that a stage makes of its slots.
func (r *Run) rowsOf(ctx context.Context, stage *plan.Stage, from rows.Stream, emit func(*rows.Row) error) error {
	if own, ok := from.(*slots); ok {
		defer own.store.Close()
	}
	emit = rows.Lend(emit)
	span := rows.Everything()
	span.Horizon = stage.FirstHorizon()
	span.EmptyKey = true
	span.Caveat = func(c rows.Caveat, _ int64) { r.caveats[c].Store(true) }
	span.Withheld = func(w rows.Withheld) { r.withhold(stage, w) }
	span.Derived = func(key []byte, end int64, failure error) {
		if failure != nil {
			r.leaveOut(LeftOut{Outcome: Failed, Reason: failure.Error()}, stage, stage, key, end)
		}
	}
	var err error
	switch {
	case stage.Needs().Pairs:
		err = r.pairsOf(ctx, stage, span, from, emit)
	case r.budget.heap > 0 && assembles(stage):
		err = r.assemble(ctx, stage, span, from, emit)
	default:
		err = rows.NewMaker(stage).Rows(span, r.watch(ctx, from), emit)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(err, r.mu.withheld)
}

// withhold remembers the first row that exceeds a limit. The run fails after that row's stage, so no later one computes without it.
// A row for which an expression fails is only left out, which the user may accept.
func (r *Run) withhold(stage *plan.Stage, w rows.Withheld) {
	if w.Limit == rows.FailedExpression {
		why := cmp.Or(w.Why, errFailsInTable)
		r.leaveOut(LeftOut{Outcome: crdt.Invalid.String(), Reason: why.Error()}, stage, stage, w.Key, w.End)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.withheld == nil {
		r.mu.withheld = fmt.Errorf("%w in %s: %s", ErrWithheld, titleOf(stage), w.Explain(stage.Key))
	}
}

// pairsOf is rowsOf for a join or OVER, which jump among their slots.
func (r *Run) pairsOf(ctx context.Context, stage *plan.Stage, span rows.Span, from rows.Stream, emit func(*rows.Row) error) error {
	span.LeftOut = func(key []byte, end int64, why error) {
		r.leaveOut(LeftOut{Outcome: crdt.Invalid.String(), Reason: why.Error()}, stage, stage, key, end)
	}
	span.Slow = func(int64) error { // a run that will fail need not finish a slow key
		r.mu.Lock()
		defer r.mu.Unlock()
		return cmp.Or(ctx.Err(), r.mu.withheld)
	}
	store, err := r.storeOf(ctx, from)
	if err != nil {
		return err
	}
	defer store.Close()
	cursors, err := store.Cursors(ctx)
	if err != nil {
		return err
	}
	emit = r.watch(ctx, nil).rows(emit)
	if stage.Over() != nil {
		return over.NewReader(stage, cursors, nil).Rows(span, emit)
	}
	return join.NewReader(stage, cursors, nil).Rows(span, emit)
}

// leaveOut counts a row that one stage leaves out. The key and the window are those of the stage that it comes from.
func (r *Run) leaveOut(l LeftOut, by, from *plan.Stage, key []byte, end int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l.Stage, l.kind = titleOf(by), kindOf(l.Reason)
	i := slices.IndexFunc(r.mu.leftOut, func(o LeftOut) bool { return o.Stage == l.Stage && o.kind == l.kind })
	if last := len(r.mu.leftOut) - 1; i < 0 && last >= maxReasons && r.mu.leftOut[last].Stage == l.Stage {
		i = last
	}
	if i < 0 {
		l.Row = rows.Describe(from.Key, key, end)
		i, r.mu.leftOut = len(r.mu.leftOut), append(r.mu.leftOut, l)
	}
	r.mu.leftOut[i].Events++
}

// titleOf names a stage in a sentence.
func titleOf(stage *plan.Stage) string {
	switch name := stage.Name; {
	case name != "":
		return "stage " + name
	case stage.Needs().Pairs:
		return "the join"
	}
	return "the last stage"
}
