package absence

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

const partial400 = "emit: {from: owner, unreachable: {partial: 400ms}, sinks: [{kafka: {topic: out}}]}"
const partialAuto = "emit: {from: owner, unreachable: {partial: auto}, sinks: [{kafka: {topic: out}}]}"
const unchosen = "emit: {from: owner, sinks: [{kafka: {topic: out}}]}"

// The sources of a rig. Record n of each has the time 100 n.
var a0, b0, b1, c0 = peertest.Source("a", 0), peertest.Source("b", 0), peertest.Source("b", 1), peertest.Source("c", 0)

// rig is a shard that region a owns, and its leader's observation of the regions a, b and c.
type rig struct {
	observation
	t       *testing.T
	fs      vfs.FS
	machine *shard.Machine
	job     *peertest.Job
	a, b, c *region
}

// newRig returns a rig whose sources are all at record 10.
func newRig(t *testing.T, emit string) *rig {
	r := &rig{t: t, fs: vfs.NewMem(), job: peertest.NewJob(t, 1, peertest.File(emit))}
	r.observation = observation{now: time.Unix(1000, 0), self: "a", unreachableAfter: 3 * time.Second}
	for _, id := range []crdt.RegionID{"a", "b", "c"} {
		r.regions = append(r.regions, region{peer.Contact{Region: id, Heard: r.now, Connected: true}, logwatch.Report{Up: true}, nil})
	}
	r.a, r.b, r.c = &r.regions[0], &r.regions[1], &r.regions[2]
	r.open()
	t.Cleanup(func() { r.must(r.machine.Close()) })
	r.apply(r.job.Add, r.job.Sources("a", 1), r.job.Sources("b", 2), r.job.Sources("c", 1))
	r.read(10, a0, b0, b1, c0)
	r.earlier = r.state
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) open() {
	fatal := func(err error) { r.t.Error(err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: r.fs, Fatal: fatal})
	r.must(err)
	r.machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal,
		Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a", "b", "c"}, Shards: 1, Owner: true}})
	r.must(err)
	r.state = r.machine.State()
}

func (r *rig) apply(list ...shard.Command) {
	r.t.Helper()
	for _, c := range list {
		if res, _ := r.machine.Apply(r.state.Index+1, shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
			r.t.Fatalf("%T: %+v", c, res)
		}
		r.state = r.machine.State()
	}
}

func (r *rig) generation() *shard.Generation { return r.state.Generation(r.job.ID) }

func (r *rig) read(to int64, sources ...crdt.Source) {
	for _, s := range sources {
		at, _ := r.generation().Point(s)
		r.apply(r.job.Step(s, "x", at.Offset, to, "k"))
	}
}

func (r *rig) fallIdle(s crdt.Source) {
	at, _ := r.generation().Point(s)
	r.apply(&shard.Idle{Generation: r.job.ID, Idle: true, Sources: []shard.SourceMark{{Source: s, Mark: at.Mark()}}})
}

// pass lets time go by, in which all regions are heard but some.
func (r *rig) pass(d time.Duration, silent ...*region) {
	r.now = r.now.Add(d)
	r.earlier = r.state
	for i := range r.regions {
		if x := &r.regions[i]; !slices.Contains(silent, x) {
			x.Heard = r.now
		}
	}
}

// expect applies what the leader decides, and checks up to which record windows are complete, go to feeders, and go to sinks.
func (r *rig) expect(when string, complete, fed, sent int64) {
	r.t.Helper()
	for _, c := range r.changes() {
		r.apply(c)
	}
	g := r.generation()
	if got, want := [3]int64{g.Watermark / 100, g.Partial / 100, g.For("kafka").Partial / 100}, [3]int64{complete, fed, sent}; got != want {
		r.t.Fatalf("%s: complete, fed and sent up to %v, want %v; left out: %+v", when, got, want, g.Absence)
	}
}

func (r *rig) expectOut(when string, sources ...crdt.Source) {
	r.t.Helper()
	for _, c := range r.changes() {
		r.apply(c)
	}
	if got := lists.Filter([]crdt.Source{a0, b0, b1, c0}, r.generation().Absence.Has); !slices.Equal(got, sources) {
		r.t.Fatalf("%s: %v are left out, want %v", when, got, sources)
	}
}

func of[T any](s crdt.Source, value T) map[log.Partition]T {
	return map[log.Partition]T{logwatch.PartitionOf(s): value}
}

func TestASilentRegionIsLeftOutOnTheJobsOwnTimer(t *testing.T) {
	r := newRig(t, partial400)
	r.read(20, a0, c0)
	r.pass(399*time.Millisecond, r.b)
	r.expect("just before", 10, 10, 10)
	if due := r.due(lookEvery); due != time.Millisecond {
		t.Errorf("the next look is in %v", due)
	}
	r.pass(time.Millisecond, r.b)
	r.expect("after 400 ms", 10, 20, 20)
}

func TestSourcesOfARegionThatReturnsCountAgainOneByOne(t *testing.T) {
	r := newRig(t, partial400)
	r.pass(time.Minute, r.b)
	r.expectOut("lost", b0, b1)
	r.pass(time.Second)
	r.b.logs.Ends = of(b0, int64(15))
	r.read(15, b0)
	r.expectOut("read to its end", b0, b1)

	r.must(r.machine.Close())
	r.open()
	r.read(30, a0, c0)
	r.expect("after a restart", 10, 30, 30)

	r.read(31, b0)
	r.expectOut("with a new record", b1)
	r.read(40, a0, c0)
	r.expect("it holds time again", 10, 31, 31)
	r.fallIdle(b1)
	r.expectOut("the other is idle")
	r.expect("in the end", 31, 31, 31)
}

func TestNoSourceCountsAgainByAStaleFlagOrALogThatWasCut(t *testing.T) {
	r := newRig(t, partial400)
	r.fallIdle(b1)
	r.pass(time.Minute, r.b)
	r.apply(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	r.expectOut("lost", b0, b1)
	r.pass(time.Second)
	r.b.logs.Ends = of(b0, int64(0))
	r.expectOut("heard, with its old flags", b0, b1)
	r.apply(&shard.Reach{})
	r.expectOut("reachable", b0)
}

func TestOnlyASourceWhoseLogIsSilentAndThatStandsIsLeftOut(t *testing.T) {
	r := newRig(t, partial400)
	r.pass(time.Hour)
	r.expectOut("all are quiet")
	r.b.logs.Silent = of(b1, r.now)
	r.a.logs.Silent = of(a0, r.now)
	r.pass(logwatch.Noticed - 1)
	r.expectOut("for a moment")
	r.pass(1)
	r.read(11, a0)
	r.expectOut("one still moves", b1)
}

func TestARegionWhoseDeadLogNeverToldItsPartitionsIsLeftOut(t *testing.T) {
	r := newRig(t, partial400)
	r.job = peertest.NewJob(t, 2, peertest.File(partial400))
	r.apply(r.job.Add, r.job.Sources("a", 1), r.job.Sources("c", 1))
	r.b.logs = logwatch.Report{Down: r.now}
	r.expectOut("at first")
	r.pass(logwatch.Noticed)
	r.expectOut("noticed", b0, b1)
}

func TestARegionThatReturnsDoesNotWaitForItsOwnQuietSources(t *testing.T) {
	r := newRig(t, partial400)
	r.returned = true
	r.read(20, b0, b1, c0)
	r.expect("back", 10, 20, 20)
}

func TestSinksOfAWaitingJobGoOnOnlyWithoutRegionsThatAreAway(t *testing.T) {
	r := newRig(t, unchosen)
	r.read(20, a0, c0)
	r.pass(time.Second, r.b)
	r.expect("after a second", 10, 10, 10)
	r.pass(logwatch.Noticed, r.b)
	r.expect("noticed", 10, 20, 10)

	r.c.logs.Away = []crdt.RegionID{"b", "a"}
	r.away = r.stillAway()
	if !slices.Equal(r.away, []crdt.RegionID{"b"}) {
		t.Fatalf("of what another region declares, %v holds here", r.away)
	}
	r.expect("away", 10, 20, 20)
	r.read(30, a0)
	r.pass(logwatch.Noticed, r.b, r.c)
	r.expect("a second region is lost", 10, 30, 10)

	r.pass(time.Second)
	r.fallIdle(b0)
	r.fallIdle(b1)
	r.expectOut("back", c0)
	if away := r.stillAway(); len(away) > 0 {
		t.Errorf("%v stays away", away)
	}
}

func TestAWaitingJobCountsTheSourcesThatAreReadFromACopy(t *testing.T) {
	r := newRig(t, unchosen)
	r.pass(time.Minute, r.b)
	r.expectOut("lost", b0, b1)
	r.read(11, b0)
	r.expectOut("one is copied", b1)
	r.pass(movedWithin, r.b)
	r.expectOut("at the copy's end", b0, b1)
}

func TestAFoldGoesOnOnlyByItsOwnFile(t *testing.T) {
	const fold = `{name: f, sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], takes: {v: int}}],
		fold: {call: p.f, version: 1, gives: {n: int}}, emit: {%s sinks: [{kafka: {topic: out}}]}}`
	for choice, out := range map[string][]crdt.Source{"": nil, "unreachable: {partial: 400ms},": {b0, b1}} {
		r := newRig(t, "")
		r.job = peertest.NewJob(t, 2, fmt.Appendf(nil, fold, choice))
		j, err := job.LoadJob("f", r.job.Add.File)
		r.must(err)
		r.job.Add.Pinned = job.PinsOf(j)
		r.apply(r.job.Add)
		r.defaults = catalog.Defaults{Partial: true}
		r.away = []crdt.RegionID{"b"}
		r.pass(time.Second, r.b)
		r.expectOut("after a second")
		r.pass(r.unreachableAfter, r.b)
		r.expectOut("unreachable", out...)
	}
}

func TestTheDefaultHoldsOnlyWhereTheFileMakesNoChoice(t *testing.T) {
	for choice, sent := range map[string]int64{"": 20, "unreachable: wait,": 10, "unreachable: {partial: 1h},": 10} {
		r := newRig(t, "emit: {from: owner, "+choice+" sinks: [{kafka: {topic: out}}]}")
		r.defaults = catalog.Defaults{Partial: true, PartialAfter: 400}
		r.read(20, a0, c0)
		r.pass(time.Second, r.b)
		r.expect(choice, 10, sent, sent)
	}
}

func TestALinkThatFlapsCompletesNoWindowEarly(t *testing.T) {
	r := newRig(t, partial400)
	r.fallIdle(b1)
	for n := int64(20); n < 100; n += 10 {
		r.read(n, a0, c0)
		r.pass(401*time.Millisecond, r.b)
		r.expect("down", n-10, n, n)
		r.pass(time.Millisecond)
		r.b.logs.Ends = of(b0, n-1)
		r.read(n, b0)
		r.expect("up", n, n, n)
		r.expectOut("up")
	}
}

func TestAnOwnerWhoseLogIsDeadHasHealthyRegionsAsSuccessors(t *testing.T) {
	for name, c := range map[string]struct {
		emit   string
		change func(r *rig)
		want   []crdt.RegionID
	}{
		"both are healthy":   {unchosen, func(*rig) {}, []crdt.RegionID{"b", "c"}},
		"one log is unknown": {unchosen, func(r *rig) { r.b.logs = logwatch.Report{} }, []crdt.RegionID{"c"}},
		"one is cut off":     {unchosen, func(r *rig) { r.c.Connected = false }, []crdt.RegionID{"b"}},
		"just died":          {unchosen, func(r *rig) { r.a.logs.Down = r.now }, nil},
		"records still come": {unchosen, func(r *rig) { r.read(11, a0) }, nil},
		"every region sends": {"emit: {from: every-region, sinks: [{kafka: {topic: out, form: rows}}]}", func(*rig) {}, nil},
		"no sink":            {"", func(*rig) {}, nil},
	} {
		r := newRig(t, c.emit)
		r.a.logs = logwatch.Report{Down: r.now}
		r.pass(logwatch.Noticed)
		c.change(r)
		if got := r.successors(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyAutoGoesOnAsSoonAsARegionIsFoundDown(t *testing.T) {
	auto, _ := ParseDefaults(Advised)
	down, doubted := liveness.Verdict{Down: true, Reason: "why"}, liveness.Verdict{Reason: "why"}
	for name, c := range map[string]struct {
		emit     string
		defaults catalog.Defaults
		verdict  liveness.Verdict
		silence  time.Duration
		want     string // the reason for leaving b out
	}{
		"in the file":      {emit: partialAuto, verdict: down, want: "b is down: why"},
		"by default":       {emit: unchosen, defaults: auto, verdict: down, want: "b is down: why"},
		"in doubt":         {emit: partialAuto, verdict: doubted, silence: 2999 * time.Millisecond},
		"in doubt for 3 s": {emit: partialAuto, verdict: doubted, silence: 3 * time.Second, want: "b is waited for, up to 3s: why"},
		"a fixed timeout":  {emit: partial400, defaults: auto, verdict: down, silence: 399 * time.Millisecond},
		"a fixed default":  {emit: unchosen, defaults: catalog.Defaults{Partial: true, PartialAfter: 3000}, verdict: down, silence: time.Second},
		"a job that waits": {emit: "emit: {from: owner, unreachable: wait, sinks: [{kafka: {topic: out}}]}", defaults: auto, verdict: down, silence: time.Second},
	} {
		r := newRig(t, c.emit)
		r.defaults, r.verdicts = c.defaults, map[crdt.RegionID]liveness.Verdict{"b": c.verdict}
		r.pass(c.silence, r.b)
		out := r.absence(r.generation()).Regions
		if got := strings.Join(r.reasons(r.generation(), out), ""); got != c.want || (len(out) > 0) != (c.want != "") {
			t.Errorf("%s: %v is left out since %q, want %q", name, out, got, c.want)
		}
	}
}

func TestDefaultsReadAsTheyArePrinted(t *testing.T) {
	for _, text := range []string{"wait", "partial=400ms", "partial=0s", "partial=1m30s"} {
		if d, err := ParseDefaults(text); err != nil || DefaultsText(d) != text {
			t.Errorf("%s: %+v, %v", text, d, err)
		}
	}
	if d, err := ParseDefaults(Advised); err != nil || !d.Auto || DefaultsText(d) != "partial=3s" {
		t.Errorf("%s: %+v, %v", Advised, d, err)
	}
	for _, text := range []string{"", "partial", "partial=", "400ms", "partial=400", "partial=-1s", "wait=1s"} {
		if _, err := ParseDefaults(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
