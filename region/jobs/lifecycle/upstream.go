package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A new job that reads a running view, its upstream, begins with a copy of that job's state. processor/inherit/DESIGN.md has the reasons.

const (
	// copiedWithin is how long the deletion of a job waits for those that are copying it.
	copiedWithin = 20 * time.Second

	reasonMissingHistory = "missing history"
)

// beginning says where a new job gets its state. The zero one stands for its topics alone.
type beginning struct {
	upstream    string             // the job that it copies, or ""
	first       catalog.Generation // with CopyOf and Start
	inheritance catalog.Inheritance
	copied      []string // the topics of the inputs that it copies
	missing     string   // says which history neither that copy nor Kafka has
	acceptsLoss bool     // as in catalog.Lineage
	refusal     error    // unless the caller accepts that
	warnings    []string
}

// inLineage reports whether the job needs a Lineage to begin like this.
func (b beginning) inLineage() bool { return b.upstream != "" || b.acceptsLoss }

// enter puts the beginning into the command that begins the job.
func (b beginning) enter(c *catalog.JobBegin) {
	if b.upstream != "" {
		c.CopyFrom(b.first, b.inheritance)
	}
	c.Lineage.AcceptsLoss = b.acceptsLoss
}

// begin decides the beginning of a valid job, unless that runs already, and adds its warnings to what was found.
func (c Call) begin(ctx context.Context, j *plan.Plan, found *findings) error {
	reg := c.o.Router.State(0).Catalog()
	if c.Pipes || c.ForReplay {
		return nil
	}
	if _, runs := reg.Serving(j.Name); runs {
		return nil
	}
	if slices.ContainsFunc(j.Reads, func(name string) bool { return slices.Contains(c.replayed, name) }) {
		return nil // it will copy a generation that has yet to begin
	}
	var upstreams []catalog.Lineage
	for _, name := range j.Reads {
		if e, runs := reg.Serving(name); runs && !job.PinsAPipe(e.Pinned) {
			upstreams = append(upstreams, reg.LineageOf(e))
		}
	}
	hasTables := readsTables(j)
	if upstreams == nil && !hasTables {
		return nil
	}
	change := backfill.Change{State: c.o.Router.State(0), Job: j, Start: j.FirstWindow(j.Start.Resolve(time.Now().UnixMilli()))}
	change.Starts, change.Silent = c.logStarts(ctx, j, nil)
	b, err := c.bestBeginning(ctx, change, upstreams)
	if err != nil && j.CopiesViews {
		return err
	} else if err != nil { // a single file has the whole query, so it needs no copy
		b = beginning{warnings: []string{"it reads its topics, since no copy of a running view could be planned: " + status.Convert(err).Message()}}
	}
	if b.copied == nil && b.missing == "" {
		b.missing = change.MissingRows()
	}
	b.acceptsLoss = hasTables && c.AcceptsMissingHistory && (b.missing != "" || change.Silent != nil)
	if upstreams == nil && change.Silent != nil {
		b.warnings = append(b.warnings, unknownStarts(change.Silent))
	}
	if b.missing != "" {
		b.warnings = append(b.warnings, b.missing)
	}
	if b.missing != "" && !c.AcceptsMissingHistory {
		b.refusal = b.refuse(upstreams != nil)
	}
	found.beginning = b
	found.warnings = append(found.warnings, b.warnings...)
	return nil
}

// acceptHistory lets the regions begin a running job whose tables they have found incomplete, if the caller accepts that.
func (c Call) acceptHistory(ctx context.Context, j *plan.Plan) error {
	st := c.o.Router.State(0)
	if l, runs := st.Catalog().Lineage(j.Name); !runs || !c.AcceptsMissingHistory || l.AcceptsLoss || !readsTables(j) || st.Format < format.Newest {
		return nil
	}
	_, err := c.o.Workflows.EditLineage(ctx, j.Name, func(l *catalog.Lineage, _ *catalog.Generation) error {
		l.AcceptsLoss = true
		return nil
	})
	return err
}

func readsTables(j *plan.Plan) bool {
	return slices.ContainsFunc(j.UserSources(), func(in plan.Input) bool { return in.Halts })
}

// refuse returns the error for a beginning that lacks history.
func (b beginning) refuse(readsView bool) error {
	remedy := "Write"
	if readsView {
		remedy = "Use only what that view stores, or write"
	}
	return router.WithReason(codes.FailedPrecondition, reasonMissingHistory, "%s. %s the records again, as a Debezium snapshot does. "+
		"Then, or to start without that history, add --accept-missing-history", b.missing, remedy)
}

func unknownStarts(silent []crdt.RegionID) string {
	return "it reads topics from their start, and it is not known what those retain in " + strings.Join(lists.Strings(silent), ", ")
}

// bestBeginning chooses the upstream that leaves the fewest inputs without their history, and then gives the most.
func (c Call) bestBeginning(ctx context.Context, change backfill.Change, upstreams []catalog.Lineage) (best beginning, _ error) {
	var least []int
	for _, l := range upstreams {
		inputs, err := c.waysFrom(ctx, &change, l)
		if err != nil {
			return best, err
		}
		cost := []int{lists.Count(inputs, isRejected), lists.Count(inputs, func(in backfill.Input) bool { return !in.Way.Inherits() })}
		if least == nil || slices.Compare(cost, least) < 0 {
			least, best = cost, c.beginningBy(change, inputs)
		}
	}
	return best, nil
}

func isRejected(in backfill.Input) bool { return in.Way == backfill.Reject }

// waysFrom makes an upstream the change's serving generation, and decides each input.
func (c Call) waysFrom(ctx context.Context, change *backfill.Change, l catalog.Lineage) ([]backfill.Input, error) {
	a, err := replayCall{c, &watershedv1.ReplayRequest{}, nil}.ask(ctx, l)
	if err != nil {
		return nil, err
	}
	a.job = change.Job
	change.State, change.Serving, change.OldRules = c.o.Router.State(0), a.serving, a.corrects()
	change.CaughtUp = func(before catalog.Offsets) error { return c.checkCaughtUp(ctx, a.serving, before) }
	change.NeededRows = func(input int, before catalog.Offsets) (uint64, error) {
		count, err := c.o.Nodes.OldRows(ctx, a.serving.ID, input, before)
		return count.Needed, err
	}
	choose := func(noCopy string) ([]backfill.Input, error) {
		change.NoCopy = noCopy
		inputs, err := change.ChooseForView()
		if err != nil {
			return nil, status.Errorf(codes.Unavailable, "the tables of job %s could not be compared with their topics: %v", l.Job, err)
		}
		return inputs, nil
	}
	switch cleared := c.o.Guard.ReadsRecords(ctx, l.Job); {
	case !cleared && change.Job.CopiesViews:
		return nil, status.Errorf(codes.PermissionDenied, "job %s reads the state of job %s, which needs the role reader on that job and on all its topics", change.Job.Name, l.Job)
	case !cleared:
		return choose("a copy needs the role reader on job " + l.Job + " and on all its topics")
	case change.WhyNoCopy() != "":
		return choose(change.WhyNoCopy())
	}
	// A copy decides the job's shards. A single file, and a job that asks for others, keep theirs if Kafka has all that they need.
	if !change.Job.CopiesViews || c.asksForOtherShards(*change) {
		if inputs, err := choose("its topics have all records"); err == nil && !slices.ContainsFunc(inputs, isRejected) {
			return inputs, nil
		}
	}
	return choose("")
}

func (m *Manager) asksForOtherShards(c backfill.Change) bool {
	return c.Job.Parallelism > 0 && min(c.Job.Parallelism, m.o.Shards) != c.Serving.Shards.Count
}

// beginningBy returns the beginning that the ways of a job's inputs come to.
func (m *Manager) beginningBy(c backfill.Change, inputs []backfill.Input) (b beginning) {
	b.missing = c.MissingHistory(inputs)
	for _, in := range inputs {
		if in.Way.Inherits() {
			b.copied = append(b.copied, in.Source.Topic)
		}
		if in.Way.Inherits() && in.Caveat != "" {
			b.warnings = union(b.warnings, []string{fmt.Sprintf("in its copy of topic %s, %s", in.Source.Topic, in.Caveat)})
		}
	}
	if len(b.copied) < len(inputs) && c.Silent != nil {
		b.warnings = append(b.warnings, unknownStarts(c.Silent))
	}
	if b.copied == nil {
		return b
	}
	b.upstream, b.first.Start = c.Serving.Plan.Name, c.Start
	regions := lists.Filter(c.State.Members(m.o.Router.Replica(0).Config()), c.Job.Scope.RunsIn)
	b.inheritance, _ = c.Record(inputs, &b.first, m.o.RegionID(), regions, time.Now().UnixMilli())
	if m.asksForOtherShards(c) {
		b.warnings = append(b.warnings, fmt.Sprintf("it starts with the parallelism of %s, %d: after the copy, run `watershed job rescale %s --parallelism %d`",
			b.upstream, c.Serving.Shards.Count, c.Job.Name, min(c.Job.Parallelism, m.o.Shards)))
	}
	return b
}

// HistoryWarnings says which records a job has never had, in any region, since Kafka had deleted them when it was applied.
func HistoryWarnings(st *shard.State, g *shard.Generation) (warnings []string) {
	began, _ := st.Catalog().Original(g.ID)
	l := catalog.PlainLineage(began.Name, began.Generation)
	if began.Lineage != nil {
		l = *began.Lineage
	}
	if first, _ := l.Generation(began.Generation); first.Number != 1 { // a change of the job has decided about its history
		return nil
	}
	h := l.InheritanceOf(began.Generation)
	totalsOfView := g.Plan.Reads != nil && g.Plan.Last().Window.Kind == keyspace.Global && !g.Plan.Last().Stateless
	for _, origin := range g.Origins() {
		for at := range g.Sources(origin) {
			in := g.Plan.Sources()[at.Source.Input]
			copied := h.Inputs != nil && h.Inputs[at.Source.Input].From != plan.NoInput
			if at.First == nil || at.First.Offset == 0 || copied || in.Clock || in.Startup != (plan.Startup{}) || h.Suffices(at.Source, at.First.Offset) {
				continue
			}
			if in.Table {
				warnings = union(warnings, []string{fmt.Sprintf("topic %s has lost its first records in %s: the table lacks the rows that were not written again since", in.Topic, origin)})
			} else if totalsOfView && l.Generations[0].Start == crdt.MinTime {
				warnings = union(warnings, []string{fmt.Sprintf("topic %s had lost its first records in %s when the job began: its rows lack them", in.Topic, origin)})
			}
		}
	}
	return warnings
}
