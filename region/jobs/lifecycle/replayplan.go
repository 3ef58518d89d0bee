package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// replayAsk is all that decides a replay. Its methods are pure.
type replayAsk struct {
	in       *watershedv1.ReplayRequest
	job      *plan.Plan        // the new file
	serving  *shard.Generation // as shard 0 has it
	anew     *plan.Plan        // the newest translation of the serving generation's SQL, or nil
	reg      *catalog.Catalog
	now      int64
	inherits bool // the job keeps records that only a copy can give a replay
}

// replayPlan is what a request for a replay comes to.
type replayPlan struct {
	replay  catalog.Generation // without an ID if it has yet to begin
	abandon crdt.GenerationID  // a replay that has to be deleted first; else zero

	inheritance *catalog.Inheritance // of a replay that begins; nil if it needs none
}

func (p replayPlan) abandons() bool { return p.abandon != crdt.GenerationID{} }

func (p replayPlan) begins() bool { return p.replay.ID == crdt.GenerationID{} }

// plan decides a request for a job with a Lineage.
func (a replayAsk) plan(l catalog.Lineage) (p replayPlan, err error) {
	if a.in.FromMs != nil && a.in.GetFromMs() != crdt.MinTime && a.job.Last().Window.Kind == keyspace.Global && a.job.Needs().Queries {
		return p, fmt.Errorf("--from can't be used for job %s, since its global window aggregates over all time, and would lack the earlier records: to discard that history, set `start` in its job file instead", l.Job)
	}
	if a.job.Needs().Owner != a.serving.Plan.Needs().Owner {
		return p, fmt.Errorf("a replay can't add or remove the fold (stateful UDF) of job %s: give the job another name in its file, and apply it as a new job, which starts without this one's state", l.Job)
	}
	if err := a.checkStartups(); err != nil {
		return p, err
	}
	if running, ok := l.Replay(); ok {
		why := a.differs(running)
		if why == "" {
			return replayPlan{replay: a.withRate(running)}, nil
		}
		if !a.in.GetAbandon() {
			return p, fmt.Errorf("job %s already has a replay, %s, with another %s than you requested. To keep the existing replay, switch to it with `watershed job switch`. To replace it with the requested one, give --abandon", l.Job, running.Name, why)
		}
		p.abandon, l = running.ID, l.Without(running.ID)
	}
	if len(l.Generations) >= catalog.MaxGenerations {
		return p, fmt.Errorf("job %s has %d generations (versions, each with its own state), which is the limit: delete the oldest with watershed job delete %s", l.Job, len(l.Generations), l.Generations[0].Label())
	}
	if a.job.Needs().Processor && !a.in.GetRepeatCalls() && !a.in.GetDryRun() {
		return p, fmt.Errorf("job %s has a fold (stateful UDF): a replay calls its function again for every event, side effects included; give --yes to allow that", l.Job)
	}
	p.replay = a.withRate(catalog.Generation{Rate: catalog.Unlimited, Start: a.start(l)})
	if a.job.HasStartups() {
		p.replay.Applied = cmp.Or(l.Serving().Applied, a.now)
	}
	a.skipOldTicks(&p.replay)
	if serving := l.Serving(); a.copies(serving.Start) {
		p.replay.CopyOf, p.replay.Start = serving.ID, serving.Start
	}
	a.prepareCutover(l, &p.replay)
	p.replay.Number, p.replay.Name, err = a.name(l, p.abandon)
	return p, err
}

// skipOldTicks lets a replay read the clock from now on, unless its startups need the time at which the job was first applied.
func (a replayAsk) skipOldTicks(replay *catalog.Generation) {
	if a.job.ReadsClock() && !a.job.HasStartups() {
		replay.Applied = a.now
	}
}

// checkStartups refuses a change to the latest offsets or to a group's: with those, a replay begins where the serving generation did.
func (a replayAsk) checkStartups() error {
	before := a.serving.Plan.Sources()
	if a.anew != nil {
		before = slices.Concat(before, a.anew.Sources())
	}
	for _, in := range a.job.Sources() {
		ofTopic := lists.Filter(before, func(old plan.Input) bool { return old.Topic == in.Topic })
		unchanged := slices.ContainsFunc(ofTopic, func(old plan.Input) bool { return old.Startup == in.Startup })
		if in.Startup.Transient() && len(ofTopic) > 0 && !unchanged {
			return fmt.Errorf("a replay can't change the startup mode of topic %s to the latest offsets or a consumer group's offsets. A replay starts where job %s did: "+
				"choose the earliest offset or a timestamp, or apply the file under another name, which starts without this job's state", in.Topic, a.job.Name)
		}
	}
	return nil
}

// copies reports whether the replay can begin with all cells of the serving generation as they are: the file changes
// only what is made of cells. If the log can't give all records any more, an unchanged first stage is enough. Verdicts are not copied, so
// they rule it out.
func (a replayAsk) copies(start int64) bool {
	old := a.serving
	changes, _ := old.Plan.Diff(a.job)
	same := lists.All(changes, plan.KeepsCells)
	if a.inherits && !a.job.Needs().Owner {
		same = same || old.Plan.From(start).SameCells(a.job.From(start))
	}
	if a.in.FromMs != nil || len(changes) == 0 || !same || a.reg.HasCases(old.ID) {
		return false
	}
	sameSlots := old.Plan.Stored.SourceOrder == a.job.Stored.SourceOrder && old.Plan.Stored.UniqueRows == a.job.Stored.UniqueRows
	if !sameSlots || a.corrects() || !old.Plan.SamePeakFilters(a.job) || a.reg.Inheritance(old.ID).Inputs != nil {
		return false
	}
	return a.inherits || !slices.ContainsFunc(slices.Collect(maps.Keys(old.Points())), func(s crdt.Source) bool {
		stage, _ := a.reg.Region(s.Region)
		return stage > catalog.Member || a.reg.Seal(catalog.LogOf(s)) != nil
	})
}

// corrects reports whether the serving generation's file could give a new generation other cells.
func (a replayAsk) corrects() bool {
	old := a.serving.Plan
	anew, err := job.LoadEither(old.Name, old.File)
	return err != nil || anew.KeepsPositions() != old.KeepsPositions() || retired.AffectCells(old)
}

// differs names what sets a running replay apart from the one that is asked for, or returns "".
func (a replayAsk) differs(g catalog.Generation) string {
	e, _ := a.reg.Job(g.Name)
	switch {
	case !sourcemap.Same(e.File, a.job.File):
		return "file"
	case a.in.GetAs() != "" && a.in.GetAs() != g.Name:
		return "name"
	case a.in.FromMs != nil && a.start(a.reg.LineageOf(e)) < g.ReadsFrom(): // "an hour ago" is later each time
		return "start"
	}
	return ""
}

func (a replayAsk) withRate(g catalog.Generation) catalog.Generation {
	if a.in.Rate != nil {
		g.Rate = a.in.GetRate()
	}
	return g
}

// rateWarnings says that the job's rate limit does not apply to a new replay, which could not catch up under it.
func (a replayAsk) rateWarnings(l catalog.Lineage, p replayPlan) []string {
	limit := l.Serving().Rate
	if limit <= 0 || a.in.Rate != nil || !p.begins() {
		return nil
	}
	return []string{fmt.Sprintf("the job's rate limit of %d records a second does not apply to its replay, and ends at the switch: "+
		"`watershed job resume %s --rate N` limits the replay", limit, p.replay.Name)}
}

// name returns the next generation's number and name. It skips numbers whose names are taken.
func (a replayAsk) name(l catalog.Lineage, abandoned crdt.GenerationID) (number uint32, name string, err error) {
	taken := func(name string) bool {
		_, only, ok := a.reg.Resolve(name)
		return ok && (only == nil || only.ID != abandoned)
	}
	number = l.Generations[len(l.Generations)-1].Number + 1
	if name = a.in.GetAs(); name != "" && taken(name) {
		return 0, "", fmt.Errorf("the name %s is taken: choose another with --as", name)
	}
	for ; name == ""; number++ {
		if next := fmt.Sprintf("%s-v%d", l.Job, number); !taken(next) {
			return number, next, nil
		}
	}
	return number, name, nil
}

// start returns the time at which the replay's first window begins. That is never before the start of its file.
func (a replayAsk) start(l catalog.Lineage) int64 {
	from := a.in.GetFromMs()
	if a.in.FromMs == nil {
		from = a.retained()
	}
	start := a.job.Start
	least := start.Resolve(a.now)
	if start.Kind == plan.Latest && a.serving.Plan.Start.Kind == plan.Latest {
		least = l.Serving().Start
	}
	return a.job.FirstWindow(max(from, least))
}

// retained returns the start of the first window that either the serving generation or the replay would hold now.
func (a replayAsk) retained() int64 {
	w := a.job.Last().Window
	if !a.job.Needs().Queries || w.Kind == keyspace.Global {
		return crdt.MinTime
	}
	serving := a.serving.Result()
	horizon := min(serving.Horizon, w.HorizonAt(serving.Watermark, a.job.Retention))
	if horizon == crdt.MinTime {
		return horizon
	}
	return w.Start(horizon + 1)
}

// prepareCutover keeps the replay of a stateless job from filtering records that its file takes. Retention then only says where it
// begins to read.
func (a replayAsk) prepareCutover(l catalog.Lineage, replay *catalog.Generation) {
	stateless := a.job.Last().Stateless || plan.SwitchesByOffset(a.serving.Plan, a.job)
	if replay.CopyOf != (crdt.GenerationID{}) {
		replay.Seek = l.Serving().Seek
	}
	if !stateless || a.in.FromMs != nil {
		return
	}
	retained := a.start(l)
	a.in = &watershedv1.ReplayRequest{FromMs: new(int64(crdt.MinTime))}
	if ofFile := a.start(l); ofFile < replay.Start {
		replay.CopyOf = crdt.GenerationID{} // a copy would have to go on filtering
		replay.Start, replay.Seek = ofFile, retained
	}
}
