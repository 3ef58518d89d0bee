package matrix

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// check waits for the last rows, and judges all that were ever shown.
func (j *job) check(ctx context.Context, h history) (right bool) {
	s, costs := j.stage, outlet.CostsOf(j.stage)
	known := j.versions
	if costs.Forced {
		known = known.withoutAcknowledgements()
	}
	right = s.Eventually(ctx, verdict.Switches, "the rescale of "+j.name()+" is to end", j.checkRescaled)
	if j.file.family == final {
		right = right && j.checkFinals(ctx, costs, finals{j.file, j.file.compute(h.events()), known})
	} else {
		judge := cuts{j.file, h, len(j.callers), costs.Forgot, s.Journal.Faults(), costs.Forced}
		right = right && j.checkCuts(ctx, costs, judge, known.serving())
	}
	right = j.checkDeadLetters() && right
	lines := lists.Map(j.commands, func(c command) string { return fmt.Sprintf("%+v: %v", c, c.err) })
	lines = append(lines, lists.Map(j.sightings(), sighting.String)...)
	_ = s.Keep(j.name()+".txt", []byte(strings.Join(lines, "\n")+"\n")) // a verdict stands without it
	return right
}

// isOutage reports whether a fault may keep a node or a region from its work.
func isOutage(f journal.Fault) bool {
	return !slices.Contains([]string{replace, rescale, pause, "repair", addPartition, clockStep, fastProducers}, f.Name)
}

// checkDeadLetters fails for one before any outage. No row is ever corrected, but a node that has restarted may not know that.
func (j *job) checkDeadLetters() (right bool) {
	var flaws tables.Flaws
	for _, r := range j.rejected.Records() {
		excused := j.stage.Journal.Any(func(f journal.Fault) bool { return isOutage(f) && f.Begin < r.Arrived })
		if r.Headers["job"] == j.name() && !(excused && strings.HasPrefix(r.Headers["reason"], "correction")) {
			flaws.Add(verdict.Output, j.name()+" has a needless dead letter", r.String())
		}
	}
	flaws.Report(j.stage.Verdicts)
	return len(flaws) == 0
}

func (j *job) checkRescaled(ctx context.Context) error {
	for _, c := range j.present() {
		shown, err := c.ShowJobBriefly(ctx, j.name())
		if err != nil {
			return err
		}
		if r := shown.GetJob().GetLineage().GetRescale(); !slices.Contains([]string{"", "done", "cancelled"}, r.GetPhase()) {
			return fmt.Errorf("in %s it waits for %q", c.region.Name, r.GetWaitsFor())
		}
	}
	return nil
}

// checkFinals judges an append-only job. Only its append topics must keep the past as it was.
func (j *job) checkFinals(ctx context.Context, costs outlet.Costs, strict finals) (right bool) {
	corrected := strict
	corrected.versions = strict.versions.withoutPast()
	ends := func(by reader, rows []string) error {
		flaws, missing := corrected.judgeAll(lists.Map(rows, func(r string) sighting { return sighting{by: by, rows: []string{r}} }))
		if len(flaws) > 0 {
			return &stage.Mismatch{Summary: flaws[0].Summary(), Records: flaws[0].Records}
		}
		return missing
	}
	appended := func(c caller) (tables.Flaws, error) {
		seen := lists.Filter(j.sightings(), func(x sighting) bool { return x.by == inAppends && x.region == c.region.Name })
		if c.region.Added {
			return corrected.judgeAll(seen)
		}
		return strict.judgeAll(seen)
	}
	right = j.settle(ctx, verdict.Output, "the append topic", func(ctx context.Context, c caller) (int, error) {
		if err := j.flat.CatchUp(ctx); err != nil {
			return 0, err
		}
		if flaws, missing := appended(c); len(flaws) == 0 { // a flaw ends the wait, and is reported below
			return 0, missing
		}
		return 0, nil
	}) && j.settleQueries(ctx, ends) && j.settleSecond(ctx, costs, ends)

	flaws := corrected.judgeEach(lists.Filter(j.sightings(), func(x sighting) bool { return x.by != inAppends && !x.by.seesOpenWindows() }))
	for _, c := range j.callers {
		found, _ := appended(c) // a region that has left may lack rows
		flaws = append(flaws, found...)
	}
	if j.file.showsTrueWindows() {
		right = j.report(verdict.Cuts, j.file.judgeOpen(j.sightings())) && right
	}
	return j.report(verdict.Output, flaws) && right
}

// checkCuts judges an updating job, which must end with the rows of a version from serving on.
func (j *job) checkCuts(ctx context.Context, costs outlet.Costs, judge cuts, serving int64) (right bool) {
	want := judge.last(j.file.kind)
	ends := func(_ reader, rows []string) error {
		got, _ := j.file.parse(rows) // compare tells
		if old, found := lists.Find(got, func(r row) bool { return r.version < serving }); found {
			return &stage.Mismatch{Summary: fmt.Sprintf("%v is of version %d, and not of %d", old, old.version, serving)}
		}
		return j.file.compare(rows, want)
	}
	right = j.settleQueries(ctx, ends) && j.settle(ctx, verdict.Output, "the upsert topic", func(ctx context.Context, c caller) (int, error) {
		if err := j.flat.CatchUp(ctx); err != nil {
			return 0, err
		}
		return len(want), ends(inUpserts, lastRows(j.flat.Records(), c.region.Name))
	}) && j.settleSecond(ctx, costs, ends)
	return j.report(verdict.Cuts, judge.judge(j.sightings())) && right
}

func (j *job) report(p verdict.Promise, flaws tables.Flaws) (right bool) {
	flaws.Report(j.stage.Verdicts)
	j.stage.Verdicts.Held(p, len(j.sightings()))
	return len(flaws) == 0
}

// settle waits until something is right in each region. judge returns errors as stream.Settle asks.
func (j *job) settle(ctx context.Context, p verdict.Promise, what string, judge func(context.Context, caller) (int, error)) bool {
	return lists.All(j.present(), func(c caller) bool {
		return outlet.SettleJob(ctx, j.stage, p, j.name(), fmt.Sprintf("%s of %s in %s", what, j.name(), c.region.Name),
			func(ctx context.Context) (int, error) { return judge(ctx, c) })
	})
}

// ending judges the rows that a reader ends with.
type ending func(by reader, rows []string) error

func (j *job) settleQueries(ctx context.Context, ends ending) bool {
	return j.settle(ctx, verdict.Convergence, "the rows", func(ctx context.Context, c caller) (int, error) {
		rows, err := j.scan(ctx, c)
		if err != nil {
			return 0, err
		}
		return len(rows), ends(inQuery, rows)
	})
}

// settleSecond judges each region's consumers of the second sink.
func (j *job) settleSecond(ctx context.Context, costs outlet.Costs, ends ending) bool {
	return j.file.second == none || j.settle(ctx, verdict.Output, "the "+string(j.file.second), func(ctx context.Context, c caller) (int, error) {
		contents, err := j.second.Read(ctx)
		if err != nil {
			return 0, err
		}
		j.take(contents)
		if len(contents.Flaws) > 0 {
			return 0, stream.Violates(verdict.Output, contents.Flaws[0], contents.Flaws[1:]...)
		}
		view := lists.Filter(contents.Versions, func(v outlet.Version) bool { return !j.second.Regional || v.Region == c.region.Name })
		return len(view), costs.JudgeConsumers(j.second, view, j.file.sessions, func(rows []versions.Version) error {
			return ends(j.file.second, lists.Map(rows, func(v versions.Version) string { return v.Text }))
		})
	})
}

// lastRows returns the rows that a consumer of one region's upserts ends with.
func lastRows(records []stream.Record, region string) []string {
	last := map[string]string{}
	for _, r := range lists.Filter(records, func(r stream.Record) bool { return r.Region == region }) {
		last[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(last, string(r.Key))
		}
	}
	return slices.Collect(maps.Values(last))
}
