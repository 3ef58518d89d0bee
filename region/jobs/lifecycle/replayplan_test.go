package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const hourMs = 3_600_000

// replayWorld is a catalog in which replays are planned.
type replayWorld struct {
	t       *testing.T
	reg     *catalog.Catalog
	serving *shard.Generation
}

func faresJob(t *testing.T, name, aggregate, rest string) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("job.yaml", fmt.Appendf(nil, "{name: %s, sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: %s}}], %s}", name, aggregate, rest))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

const hourly = "window: {tumbling: 1h}, retention: 2h"

func newReplayWorld(t *testing.T, first *plan.Plan, others ...string) *replayWorld {
	w := &replayWorld{t: t, reg: catalog.New()}
	id := w.enter(&catalog.JobApply{Name: first.Name, File: first.File, Meaning: first.Meaning()})
	w.serving = &shard.Generation{ID: id, Plan: first, Horizon: crdt.MinTime, Watermark: crdt.MinTime}
	for _, name := range others {
		w.enter(&catalog.JobApply{Name: name, File: []byte(name)})
	}
	return w
}

func (w *replayWorld) enter(c catalog.Command) crdt.GenerationID {
	w.t.Helper()
	c.Raise(1)
	e, err := c.Entry(w.reg, catalog.Deployment{})
	if err != nil {
		w.t.Fatal(err)
	}
	w.reg.Enter(e)
	return e.Generation
}

func (w *replayWorld) plan(j *plan.Plan, in *watershedv1.ReplayRequest) (replayPlan, error) {
	l, _ := w.reg.Lineage(j.Name)
	return replayAsk{in: in, job: j, serving: w.serving, reg: w.reg, now: 1000 * hourMs}.plan(l)
}

// begin plans a replay and enters it.
func (w *replayWorld) begin(j *plan.Plan, in *watershedv1.ReplayRequest) catalog.Generation {
	w.t.Helper()
	p, err := w.plan(j, in)
	if err != nil || !p.begins() || p.abandons() {
		w.t.Fatalf("%+v, %v", p, err)
	}
	c := &catalog.JobBegin{}
	c.Lineage, _ = w.reg.Lineage(j.Name)
	c.Lineage.Generations = append(c.Lineage.Clone().Generations, p.replay)
	c.Name, c.File = p.replay.Name, j.File
	p.replay.ID = w.enter(c)
	return p.replay
}

func (w *replayWorld) refuses(j *plan.Plan, in *watershedv1.ReplayRequest, want string) {
	w.t.Helper()
	if p, err := w.plan(j, in); err == nil || !strings.Contains(err.Error(), want) {
		w.t.Errorf("%v: %+v, %v; want %q", in, p, err, want)
	}
}

func TestAJobHasOneReplayAtATime(t *testing.T) {
	w := newReplayWorld(t, faresJob(t, "fares", "count()", hourly))
	second, third := faresJob(t, "fares", "sum(x)", hourly), faresJob(t, "fares", "max(x)", hourly)
	running := w.begin(second, &watershedv1.ReplayRequest{FromMs: new(int64(5 * hourMs)), Rate: new(int64(10))})
	for _, same := range []*watershedv1.ReplayRequest{{}, {As: "fares-v2"}, {FromMs: new(int64(6 * hourMs))}, {Abandon: true}} {
		if p, err := w.plan(second, same); err != nil || p != (replayPlan{replay: running}) {
			t.Errorf("%v again: %+v, %v", same, p, err)
		}
	}
	if p, err := w.plan(second, &watershedv1.ReplayRequest{Rate: new(int64(20))}); err != nil || p.begins() || p.replay.Rate != 20 {
		t.Errorf("another rate: %+v, %v", p, err)
	}
	w.refuses(third, &watershedv1.ReplayRequest{}, "fares-v2, with another file")
	w.refuses(second, &watershedv1.ReplayRequest{As: "trial"}, "with another name")
	w.refuses(second, &watershedv1.ReplayRequest{FromMs: new(int64(4 * hourMs))}, "with another start")
	if p, err := w.plan(third, &watershedv1.ReplayRequest{Abandon: true}); err != nil || p.abandon != running.ID || !p.begins() || p.replay.Name != "fares-v2" {
		t.Errorf("another file, asked to abandon: %+v, %v", p, err)
	}
}

func TestAReplaySaysThatItsJobsRateLimitDoesNotApply(t *testing.T) {
	j := faresJob(t, "fares", "count()", hourly)
	w := newReplayWorld(t, j)
	for name, c := range map[string]struct {
		job   int64
		own   *int64
		warns bool
	}{
		"a limit":           {7, nil, true},
		"a rate of its own": {7, new(int64(90)), false},
		"no limit":          {catalog.Unlimited, nil, false},
		"a pause":           {0, nil, false},
	} {
		l, _ := w.reg.Lineage("fares")
		l.SetRate(nil, c.job)
		a := replayAsk{in: &watershedv1.ReplayRequest{Rate: c.own}, job: j, serving: w.serving, reg: w.reg}
		p, err := a.plan(l)
		if said := a.rateWarnings(l, p); err != nil || (len(said) > 0) != c.warns {
			t.Errorf("%s: %q, %v", name, said, err)
		}
	}
}

func TestAReplayTakesTheNextNameThatIsFree(t *testing.T) {
	j := faresJob(t, "fares", "count()", hourly)
	w := newReplayWorld(t, j, "fares-v2", "fares-v3", "tips")
	for _, taken := range []string{"fares", "fares-v1", "fares-v2", "tips", "tips-v1"} {
		w.refuses(j, &watershedv1.ReplayRequest{As: taken}, "is taken")
	}
	if p, err := w.plan(j, &watershedv1.ReplayRequest{As: "trial"}); err != nil || p.replay.Name != "trial" || p.replay.Number != 2 {
		t.Errorf("%+v, %v", p, err)
	}
	for number := uint32(4); number < catalog.MaxGenerations+3; number++ {
		g := w.begin(j, &watershedv1.ReplayRequest{})
		if g.Number != number || g.Name != fmt.Sprintf("fares-v%d", number) {
			t.Fatalf("%+v, want number %d", g, number)
		}
		l, _ := w.reg.Lineage("fares")
		l.Timeline = l.Timeline.Switched(int64(number)*hourMs, g.ID)
		w.enter(&catalog.SetLineage{Lineage: l})
	}
	w.refuses(j, &watershedv1.ReplayRequest{}, "which is the limit: delete the oldest with watershed job delete fares-v1")
}

func TestAReplayBeginsOneRetentionBackAndNotBeforeItsFile(t *testing.T) {
	const none = crdt.MaxTime
	for _, c := range []struct {
		name, old, file     string
		horizon, from, want int64
	}{
		{"nothing has expired", hourly, hourly, crdt.MinTime, none, crdt.MinTime},
		{"the first window that the job holds", hourly, hourly, 98*hourMs + 5, none, 98 * hourMs},
		{"a horizon that sinks hold back", hourly, hourly, 90 * hourMs, none, 90 * hourMs},
		{"a longer retention", hourly, "window: {tumbling: 1h}, retention: 10h", 98 * hourMs, none, 90 * hourMs},
		{"hopping", hourly, "window: {hopping: 3h, every: 1h}, retention: 2h", 98 * hourMs, none, 96 * hourMs},
		{"global", hourly, "window: {global: true}", 98 * hourMs, none, crdt.MinTime},
		{"earliest", hourly, hourly, 98 * hourMs, crdt.MinTime, crdt.MinTime},
		{"a time", hourly, hourly, 98 * hourMs, 7*hourMs + 1, 8 * hourMs},
		{"the file's start", hourly, hourly + ", start: '1970-01-02T00:00:00Z'", 98 * hourMs, crdt.MinTime, 24 * hourMs},
		{"latest, newly", hourly, hourly + ", start: latest", 98 * hourMs, none, 1000 * hourMs},
		{"latest, as before", hourly + ", start: latest", hourly + ", start: latest", 98 * hourMs, none, 98 * hourMs},
	} {
		w, in := newReplayWorld(t, faresJob(t, "fares", "count()", c.old)), &watershedv1.ReplayRequest{}
		w.serving.Horizon, w.serving.Watermark = c.horizon, 100*hourMs+5
		if c.from != none {
			in.FromMs = &c.from
		}
		if p, err := w.plan(faresJob(t, "fares", "sum(x)", c.file), in); err != nil || p.replay.Start != c.want {
			t.Errorf("%s: %d, %v; want %d", c.name, p.replay.Start, err, c.want)
		}
	}
}

func TestAReplayThatWouldMisleadOrCallAgainIsRefused(t *testing.T) {
	global := faresJob(t, "fares", "count()", "window: {global: true}")
	newReplayWorld(t, global).refuses(global, &watershedv1.ReplayRequest{FromMs: new(int64)}, "set `start` in its job file")

	fold := *faresJob(t, "fares", "count()", hourly)
	fold.First().Body = &plan.Fold{}
	fold = *plan.New(fold)
	w := newReplayWorld(t, &fold)
	w.refuses(global, &watershedv1.ReplayRequest{RepeatCalls: true}, "can't add or remove the fold (stateful UDF) of job fares")
	w.refuses(&fold, &watershedv1.ReplayRequest{}, "give --yes")
}

func TestOnlyAChangeThatKeepsTheCellsCopiesThem(t *testing.T) {
	w := newReplayWorld(t, faresJob(t, "fares", "count()", hourly))
	derived := faresJob(t, "fares", "count()", hourly+", derive: {twice: 2 * n}, having: n > 1")
	for name, c := range map[string]struct {
		job    *plan.Plan
		from   *int64
		copies bool
	}{
		"derive and having": {derived, nil, true},
		"with --from":       {derived, new(int64(hourMs)), false},
		"the same file":     {w.serving.Plan, nil, false},
		"an aggregate too":  {faresJob(t, "fares", "sum(x)", hourly+", having: n > 1"), nil, false},
		"the lateness":      {faresJob(t, "fares", "count()", hourly+", allowed_lateness: 1m"), nil, false},
	} {
		if p, err := w.plan(c.job, &watershedv1.ReplayRequest{FromMs: c.from}); err != nil || (p.replay.CopyOf == w.serving.ID) != c.copies {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
	var err error
	w.serving.Plan, err = job.Load("fares", w.serving.Plan.File, nil)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := w.plan(derived, &watershedv1.ReplayRequest{}); err != nil || p.replay.CopyOf == w.serving.ID {
		t.Errorf("a job that reads its records by retired rules: %+v, %v", p, err)
	}
}

func TestRetiredRulesThatChangeNoCellsOfTopicsAllowACopy(t *testing.T) {
	const events = "format: json, time: ts, key: [k]"
	const joined = "sources: [{as: a, topic: a, " + events + "}, {as: b, topic: b, " + events + "}], join: {type: inner}, " +
		"window: {global: true}, select: {n: a.n}"
	staged := func(first string) string {
		return "stages: {s: {" + first + "}}, sources: [{stage: s, key: [k], aggregates: {most: max(n)}}]"
	}
	counted := staged("sources: [{topic: a, " + events + ", aggregates: {n: count()}}], window: {global: true}")
	load := func(file string, format uint32) *plan.Plan {
		j, err := job.Load("job.yaml", []byte("{name: fares, retention: forever, "+file+"}"), migratetest.PinsAt(format))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	for before, after := range map[string]string{
		counted:        counted + ", having: most > 1",
		staged(joined): staged(joined) + ", having: most > 1",
		joined:         staged(joined),
	} {
		w := newReplayWorld(t, load(before, 12))
		ask := replayAsk{in: &watershedv1.ReplayRequest{}, job: load(after, 19), serving: w.serving, reg: w.reg, inherits: before == joined}
		if !ask.copies(crdt.MinTime) {
			t.Errorf("%s reads the log again", before)
		}
	}
}

func TestAReplayIsRefusedAStartupThatItWouldIgnore(t *testing.T) {
	const earliest, latest = "offset: earliest", "offset: latest"
	load := func(startup string) *plan.Plan {
		j, err := job.LoadJob("job.yaml", []byte("{name: j, sources: [{topic: in, format: json, time: ts, startup: {"+startup+"}}], select: {n: n}}"))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	for _, c := range []struct {
		serving, replay string
		anew            *plan.Plan
		refused         bool
	}{
		{earliest, latest, nil, true},
		{earliest, latest, load(earliest), true},
		{"group: a", "group: b", nil, true},
		{latest, latest, nil, false},
		{latest, earliest, nil, false},
		{latest, "timestamp: 5", nil, false},
		{earliest, "group: a", load("group: a"), false},
	} {
		w := newReplayWorld(t, load(c.serving))
		l, _ := w.reg.Lineage("j")
		_, err := replayAsk{in: &watershedv1.ReplayRequest{}, job: load(c.replay), serving: w.serving, anew: c.anew, reg: w.reg}.plan(l)
		if (err != nil) != c.refused || (c.refused && !strings.Contains(err.Error(), "startup mode of topic in")) {
			t.Errorf("from %q to %q: %v", c.serving, c.replay, err)
		}
	}
}
