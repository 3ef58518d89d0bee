package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// fitWithin bounds the wait for a target that is asked whether it can take a file's rows.
const fitWithin = 5 * time.Second

// shareSinks sets the Sinks of a Lineage whose last generation is a replay that is about to begin with a file, and has no ID yet. It
// refuses a file that does not fit them.
func (m *Manager) shareSinks(ctx context.Context, l *catalog.Lineage, j *plan.Plan) (warnings []string, err error) {
	files := sharing.In(m.o.Router.State(0), *l)
	files.Sinks, err = files.Replay(l.Generations[len(l.Generations)-1].Number, j)
	if err != nil {
		return nil, refusedSinks(j, err.Error())
	}
	l.Sinks = files.Sinks
	return m.fit(ctx, files, crdt.GenerationID{}, j, false)
}

// CheckFit refuses a switch to a generation that does not fit the sinks that it shares. correction says that it takes windows
// which were sent.
func (m *Manager) CheckFit(ctx context.Context, l catalog.Lineage, to crdt.GenerationID, correction bool) (warnings []string, err error) {
	files := sharing.In(m.o.Router.State(0), l)
	j := files.Of(to)
	if j == nil {
		return nil, status.Errorf(codes.Unavailable, "job %s: this node has not received the target generation (the version of the job to switch to) yet: try again", l.Job)
	}
	if err := files.Apply(to, j); err != nil { // a file was applied while the replay began
		return nil, refusedSinks(j, err.Error())
	}
	return m.fit(ctx, files, to, j, correction)
}

// fit compares a generation's file with those of its sinks' other writers, and then asks this region's targets. One that does not answer
// gives a warning: its rows wait anyway.
func (m *Manager) fit(ctx context.Context, files sharing.Files, id crdt.GenerationID, j *plan.Plan, correction bool) (warnings []string, err error) {
	misfits := slices.Concat(files.Misfits(id, j, correction), files.Aliases(id, j, m.place))
	if len(misfits) > 0 {
		return nil, refusedSinks(j, misfits...)
	}
	for _, outlet := range j.Emit.Outlets() {
		sink, shared := files.Sink(id, outlet)
		if !shared || m.o.Fits == nil || !j.Scope.RunsIn(m.o.RegionID()) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, fitWithin)
		err := m.o.Fits(ctx, emit.Spec{Stage: j.Last().Public(), Began: sink.Began, Sinks: j.Emit.SinksOf(outlet), Siblings: func() []*plan.Stage { return files.SinkSiblings(id, outlet) }})
		if cancel(); errors.Is(err, emit.ErrShape) {
			misfits = append(misfits, m.o.Guard.Quote(fmt.Sprintf("the sink %s", outlet), err))
		} else if err != nil {
			warnings = append(warnings, m.o.Guard.Quote(fmt.Sprintf("it is not known whether the sink %s can take the new rows", outlet), err))
		}
	}
	if len(misfits) > 0 {
		return nil, refusedSinks(j, misfits...)
	}
	return warnings, nil
}

// checkApplied refuses a new file for a job's serving generation that clashes with the sinks of the job's other generations. A file
// with another meaning is left to the catalog, which refuses it.
func (m *Manager) checkApplied(j *plan.Plan) error {
	st := m.o.Router.State(0)
	l, ok := st.Catalog().Lineage(j.Name)
	if e, _ := st.Catalog().Serving(j.Name); !ok || len(l.Generations) == 1 || !e.Means(j) {
		return nil
	}
	files, id := sharing.In(st, l), l.Serving().ID
	if err := files.Apply(id, j); err != nil {
		return refusedSinks(j, err.Error())
	}
	if misfits := slices.Concat(files.Misfits(id, j, false), files.Aliases(id, j, m.place)); len(misfits) > 0 {
		return refusedSinks(j, misfits...)
	}
	return nil
}

func refusedSinks(j *plan.Plan, why ...string) error {
	return status.Errorf(codes.FailedPrecondition, "job %s: %s", j.Name, strings.Join(why, "\n"))
}
