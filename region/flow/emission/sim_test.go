package emission

import (
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

var simSeeds = flag.Uint64("switches", 4, "runs of each kind of job and day in the simulation of switches")

// A simDay says what may happen.
type simDay string

const (
	forward   simDay = "forward"  // kills, restarts, cuts, flips, and switches at the next window
	rewrites  simDay = "rewrite"  // also switches in the past, and undo
	takeovers simDay = "takeover" // also takeovers, which may lose a switch, and switches without the other region
)

// simJob describes the generations of a job. All have the same having and emit. Each one takes the next of the windows.
type simJob struct {
	windows      []string
	having, emit string
	sink         string // more options of the topic
	consistent   bool   // it then takes no records of the regions' logs; see steppedScript
	staged       bool   // these are of a second stage; see stagedFile
	computed     string // or else the job; see computedFile
}

var simJobs = map[string]simJob{
	"tumbling":       {windows: []string{"{tumbling: 10ms}"}},
	"having":         {windows: []string{"{tumbling: 20ms}"}, having: "n != 2"},
	"hopping":        {windows: []string{"{hopping: 20ms, every: 10ms}"}},
	"cumulative":     {windows: []string{"{cumulative: 30ms, every: 10ms}"}},
	"unlike":         {windows: []string{"{tumbling: 10ms}", "{tumbling: 15ms}", "{hopping: 20ms, every: 10ms}"}},
	"session":        {windows: []string{"{session: 8ms}"}},
	"session having": {windows: []string{"{session: 8ms}"}, having: "n != 2"},
	"global":         {windows: []string{"{global: true, every: 1s}"}},
	"having global":  {windows: []string{"{global: true, every: 1s}"}, having: "(n % 2 == 1 or n > 11)"},
	"partial":        {windows: []string{"{tumbling: 10ms}"}, emit: ", unreachable: {partial: 1ms}"},
	"every region":   {windows: []string{"{tumbling: 10ms}"}, emit: ", from: every-region"},

	"stages":              {staged: true, windows: []string{"{tumbling: 10ms}", "{tumbling: 30ms}"}, emit: ", unreachable: {partial: 1ms}"},
	"stages having":       {staged: true, windows: []string{"{hopping: 20ms, every: 10ms}"}, having: "n != 2", emit: ", unreachable: {partial: 1ms}"},
	"stages global":       {staged: true, windows: []string{"{global: true}"}, emit: ", unreachable: {partial: 1ms}"},
	"stages every region": {staged: true, windows: []string{"{tumbling: 20ms}"}, emit: ", from: every-region"},

	"early":         {windows: []string{"{tumbling: 10ms}", "{hopping: 20ms, every: 10ms}"}, having: "n != 2", sink: ", early: true"},
	"early session": {windows: []string{"{session: 8ms}"}, sink: ", early: true"},
	"early stages":  {staged: true, windows: []string{"{tumbling: 20ms}"}, sink: ", early: true"},
	"early lookup":  {computed: lookupJoin, sink: ", early: true"},

	"join global":    {computed: globalJoin},
	"interval":       {computed: intervalJoin, emit: ", unreachable: {partial: 1ms}"},
	"lookup":         {computed: lookupJoin},
	"ranking global": {computed: ranking},
}

// Two regions run two or three generations of a job, which share a sink. Each generation counts other records, at its own pace. In the
// end a consumer that goes by rank has what a query returns. Without takeovers so has one that goes by order. If all switches are at the
// next window, no version comes twice or from the wrong generation, and revisions stay counts.
//
// Where the sink can be read, a consumer needs only the one rule, and a dry run finds nothing in the end.
func TestSinksEqualTheQueryAfterAnySimulatedHistory(t *testing.T) {
	long.Test(t, "it plays many histories")
	for _, sink := range []simSink{topics, oneTable, writeOnlyTopics} {
		t.Run(string(sink), func(t *testing.T) {
			t.Parallel()
			simulate(t, sink, *simSeeds/2)
		})
	}
}

// A consumer that knows no ranks and no sweeps has the query's rows too, if it reads one region's topic.
func TestTheLastRecordOfAKeyIsRightAfterAnySimulatedHistory(t *testing.T) {
	long.Test(t, "it plays many random histories")
	simulate(t, upserts, *simSeeds/2)
}

func simulate(t *testing.T, sink simSink, seeds uint64) {
	for _, name := range slices.Sorted(maps.Keys(simJobs)) {
		for _, day := range []simDay{forward, rewrites, takeovers} {
			if strings.HasSuffix(name, "global") && day == forward { // it has no next window
				continue
			}
			if simJobs[name].computed != "" && sink == upserts {
				continue
			}
			if simJobs[name].sink != "" && sink == oneTable {
				continue
			}
			if name == "stages every region" && sink == oneTable || name == "having global" && day == takeovers && !sink.readable() {
				continue // the first is refused, and in the second a lost owner's row may stay
			}
			t.Run(fmt.Sprintf("%s/%s", day, name), func(t *testing.T) {
				for seed := range seeds {
					t.Run(fmt.Sprint(seed), func(t *testing.T) {
						runSeed(t, name, day, sink, seed)
					})
				}
			})
		}
	}
}

func runSeed(t *testing.T, job string, day simDay, sink simSink, seed uint64) {
	newSimWorld(t, simJobs[job], day, sink, seed<<32|uint64(crc32.ChecksumIEEE([]byte(job)))).run()
}

// simWorld is two regions, and a catalog that the shard's owner edits.
type simWorld struct {
	t        *testing.T
	rng      *rand.Rand
	day      simDay
	computed bool
	versions []*simVersion
	regions  [2]*simRegion
	owner    *simRegion        // behind a cut: the one before
	claimed  *election.Command // behind a cut: what the other region owns the shard by; else nil
	cut      bool
	entries  uint64
	wanted   int     // switches that are yet to begin; few, since a later correction hides what an earlier one did wrong
	switches []int64 // the time of each
	sink     simSink
	outlet   string
	commits  []simCommit
	now      time.Time
}

// simVersion is a generation, with what it makes of each region's log.
type simVersion struct {
	id   crdt.GenerationID
	job  *plan.Plan
	logs map[crdt.RegionID][]*shard.Advance
}

// simRecords is the length of a region's log. Its last record closes all windows.
const simRecords = 30

func newSimWorld(t *testing.T, j simJob, day simDay, sink simSink, seed uint64) *simWorld {
	w := &simWorld{t: t, rng: rand.New(rand.NewPCG(seed, 4)), day: day, computed: j.computed != "", sink: sink, outlet: sinks.KafkaKind, now: time.Now()}
	if sink == upserts && !strings.Contains(j.emit, "every-region") {
		j.emit += ", from: every-region"
	}
	for i := range 2 + w.rng.IntN(2) {
		file := computedFile(j.computed)
		if j.computed == "" {
			file = withWindow(j.windows[i%len(j.windows)], "n > 0 and "+j.having)
		}
		if j.staged {
			file = stagedFile(j.windows[i%len(j.windows)], "n > 0 and "+j.having)
		}
		file = strings.NewReplacer(` and "`, `"`, ", unreachable: {partial: 1ms}", j.emit).Replace(file)
		if strings.Contains(j.emit, "from:") {
			file = strings.Replace(file, "from: owner, ", "", 1)
		}
		if j.consistent {
			file = strings.Replace(file, "allowed_lateness: 100ms", "consistent: true", 1)
		}
		if sink == oneTable {
			file, w.outlet = strings.Replace(file, kafkaSink, tableSink, 1), table
		}
		if sink == oneFolder {
			file = strings.Replace(file, kafkaSink, "{files: {target: lake, path: out, format: parquet}}", 1)
			w.outlet = newSimVersion(t, 1, file).job.Emit.Outlets()[0]
		}
		file = strings.Replace(file, "topic: out", "topic: out"+inRows(j.sink), 1)
		w.versions = append(w.versions, newSimVersion(t, i+1, file))
	}
	w.entries = uint64(len(w.versions))
	for i, name := range []crdt.RegionID{"a", "b"} {
		if w.computed {
			w.writeSides(name)
		} else {
			w.write(name)
		}
		r := &simRegion{w: w, name: name, fs: vfs.NewMem(), lineage: lineageOf(w.versions...),
			opened: map[crdt.GenerationID]uint64{}, flying: map[crdt.GenerationID]*simOutlet{}}
		r.lineage.Sinks[0].Outlet = w.outlet
		r.open()
		t.Cleanup(r.close)
		r.tell()
		for _, v := range w.versions {
			r.add(v)
		}
		w.regions[i] = r
	}
	w.owner, w.regions[0].other, w.regions[1].other = w.regions[0], w.regions[1], w.regions[0]
	return w
}

// inRows returns the further options of a topic, with the form rows unless they name another.
func inRows(options string) string {
	if own, _, _ := strings.Cut(options, "}}"); strings.Contains(own, "form:") {
		return options
	}
	return ", form: rows" + options
}

func newSimVersion(t *testing.T, number int, file string) *simVersion {
	j, err := job.LoadJob("job", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return &simVersion{catalog.GenerationOf(1, uint64(number)), j, map[crdt.RegionID][]*shard.Advance{}}
}

// lineageOf returns that of generations which share their topic, and of which the first serves.
func lineageOf(versions ...*simVersion) catalog.Lineage {
	l := catalog.PlainLineage("counts", versions[0].id)
	l.At, l.Sinks = versions[len(versions)-1].id, []catalog.Sink{{Outlet: sinks.KafkaKind, Began: versions[0].id, Writers: []uint32{1}}}
	for i, v := range versions[1:] {
		g := l.Generations[0]
		g.ID, g.Number, g.Name = v.id, uint32(i+2), v.name()
		l.Generations, l.Sinks[0].Writers = append(l.Generations, g), append(l.Sinks[0].Writers, g.Number)
	}
	return l
}

func (v *simVersion) name() string {
	return strings.TrimSuffix(fmt.Sprintf("counts-v%d", v.id[15]), "-v1")
}

// add gives the shard a generation, with both regions' sources.
func (m *machine) add(v *simVersion) {
	// As in the catalog, a job has a fixed epoch in all its generations or in none.
	pins, others := job.PinsOf(v.job), m.State().Generations()
	if !catalog.HasFixedEpoch(pins) || slices.ContainsFunc(others, func(g *shard.Generation) bool { return !catalog.HasFixedEpoch(g.Pinned) }) {
		pins = catalog.SetFixedEpoch(pins, false)
		for _, g := range others {
			if catalog.HasFixedEpoch(g.Pinned) {
				m.must(&shard.UpdateGeneration{ID: g.ID, File: g.Plan.File, Meaning: g.Meaning})
			}
		}
	}
	m.must(&shard.AddGeneration{ID: v.id, Name: v.name(), File: v.job.File, Meaning: v.job.Meaning(), Pinned: pins})
	for _, r := range []crdt.RegionID{"a", "b"} {
		m.must(&shard.AddSources{Generation: v.id, Origin: r, Sources: sourcesOf(v.job, r)})
	}
}

// write fills a region's log. A third of the records are late, and each generation leaves out some.
func (w *simWorld) write(region crdt.RegionID) {
	s, now := source(region), int64(0)
	at := crdt.FirstPoint(s, 0)
	for i := range simRecords {
		now += w.rng.Int64N(8)
		time, key := now, string(rune('u'+w.rng.IntN(4)))
		if w.rng.IntN(3) == 0 {
			time = max(0, now-w.rng.Int64N(40))
		}
		if i == simRecords-1 {
			now = 1000
		}
		to := at.After(at.Offset, crdt.Hash{byte(i)}, now, crdt.Counted)
		for _, v := range w.versions {
			a := crdt.Advance{Generation: v.id, Origin: region, Ranges: []crdt.Range{{Source: s, From: at.Mark(), To: to}}}
			if w.rng.IntN(3) > 0 {
				a.Deltas = []crdt.Delta{(&machine{j: v.job}).delta(region, key, time)}
			}
			v.logs[region] = append(v.logs[region], &shard.Advance{Advance: a})
		}
		at = to
	}
}

// simMove is something that a region does, if it can, and how often it tries.
type simMove struct {
	weight float64
	do     func(r *simRegion, v *simVersion)
}

// run makes moves at random. Each run makes some of them rare and others frequent.
func (w *simWorld) run() {
	moves := []simMove{
		{8, func(r *simRegion, v *simVersion) { r.take(v, r) }},
		{6, w.level},
		{30, func(_ *simRegion, v *simVersion) { w.owner.work(v) }},
		{15, (*simRegion).work},
		{1, (*simRegion).land},
		{3, w.hurry},
		{4, func(r *simRegion, _ *simVersion) { w.copyCatalog(r) }},
		{4, func(r *simRegion, _ *simVersion) { r.tell() }},
		{.5, w.hold},
		{4, func(r *simRegion, _ *simVersion) { w.decide(r) }},
		{6, w.switchAtOnce},
		{1, func(r *simRegion, _ *simVersion) { r.lead() }},
		{.03, func(r *simRegion, _ *simVersion) { r.restart() }},
		{.15, func(*simRegion, *simVersion) { w.flip() }},
		{.3, func(*simRegion, *simVersion) { w.takeOver() }},
		{.8, func(*simRegion, *simVersion) { w.setCut(!w.cut && w.rng.IntN(3) == 0) }},
	}
	if w.staged() {
		moves = append(moves, simMove{15, func(r *simRegion, v *simVersion) { r.feed(v.id) }})
	}
	if w.computed {
		moves = append(moves, simMove{1, func(r *simRegion, _ *simVersion) { r.restart() }})
	}
	moves = append(moves, simMove{12, func(r *simRegion, _ *simVersion) { r.sinkDiff() }})
	if w.sink.readable() && w.day == takeovers {
		moves = append(moves, simMove{.2, (*simRegion).request})
	}
	if w.sink == oneTable && w.day == takeovers {
		moves = append(moves, simMove{.3, func(*simRegion, *simVersion) { w.loseCommits(1 + w.rng.IntN(6)) }})
	}
	total := 0.0
	for i := range moves {
		moves[i].weight *= []float64{.3, 1, 1, 2}[w.rng.IntN(4)]
		total += moves[i].weight
	}
	steps := 250 * len(w.versions)
	for step := range steps {
		if step > steps/3 && w.rng.IntN(steps/3) == 0 || step == steps*2/3 {
			w.wanted++
		}
		i := 0
		for left := w.rng.Float64() * total; left > moves[i].weight && i < len(moves)-1; i++ {
			left -= moves[i].weight
		}
		moves[i].do(w.regions[w.rng.IntN(2)], w.versions[w.rng.IntN(len(w.versions))])
	}
	w.settle()
	w.check()
}

// level has both regions take all that the other one has of a generation.
func (w *simWorld) level(r *simRegion, v *simVersion) {
	for r.take(v, r.other) || r.other.take(v, r) {
	}
}

// work lets a runner take a few steps. It tends to stop while a transaction is in flight.
func (r *simRegion) work(v *simVersion) {
	for n := r.w.rng.IntN(4); r.send(v) && n > 0 && r.flying[v.id] == nil; n-- {
	}
}

// switchAtOnce decides a switch without delay, while a batch is in flight. A flip may follow before every shard has heard the result.
func (w *simWorld) switchAtOnce(r *simRegion, v *simVersion) {
	serving := w.versions[r.lineage.Serving().Number-1]
	if w.hold(r, v); r.lineage.Hold == nil {
		return
	}
	for n := 0; n < 8 && r.flying[serving.id] == nil; n++ {
		_ = r.send(serving) || r.take(serving, r) && r.other.take(serving, r.other) && r.take(serving, r.other)
	}
	for _, x := range w.regions {
		w.copyCatalog(x)
		x.tell()
	}
	if w.decide(r); w.rng.IntN(3) > 0 {
		r.tell()
	}
	if w.rng.IntN(3) == 0 {
		w.flip()
	}
	for range 4 {
		w.owner.send(v)
	}
}

// hurry lets time pass without the other region: its source is idle, or left out of `partial`.
func (w *simWorld) hurry(r *simRegion, v *simVersion) {
	other := []crdt.RegionID{r.other.name}
	if strings.Contains(string(v.job.File), "partial") {
		r.must(&shard.Reach{Unreachable: other, Excluded: []shard.Exclusion{{Generation: v.id, Regions: other}}})
		return
	}
	for _, s := range sourcesOf(v.job, r.other.name) {
		p, _ := r.State().Generation(v.id).Point(s.Source)
		r.try(&shard.Idle{Generation: v.id, Idle: true, Sources: []shard.SourceMark{{Source: s.Source, Mark: p.Mark()}}})
	}
}

// enter adds a Lineage to the catalog of a region that owns it.
func (w *simWorld) enter(r *simRegion, l catalog.Lineage) {
	w.entries++
	l.At = catalog.GenerationOf(uint64(r.State().Epoch()), w.entries)
	r.lineage = l
}

func (w *simWorld) copyCatalog(r *simRegion) {
	if !w.cut && catalog.Earlier(r.lineage.At, r.other.lineage.At) {
		r.lineage = r.other.lineage
	}
}

// hold begins a switch.
func (w *simWorld) hold(r *simRegion, v *simVersion) {
	l := r.lineage.Clone()
	if w.wanted == 0 || !r.State().Owns() || l.Hold != nil || l.Serving().ID == v.id {
		return
	}
	w.wanted--
	l.Hold = &catalog.Hold{To: v.id, After: catalog.NextWindow}
	switch {
	case v.job.Last().Window.Kind == keyspace.Global:
		l.Hold.After = crdt.MinTime
	case w.day != forward:
		l.Hold.After = []int64{catalog.NextWindow, crdt.MinTime, l.Timeline.Last().After, w.rng.Int64N(10) * 10}[w.rng.IntN(4)]
	}
	w.enter(r, l)
}

// decide ends a hold, once every region that is asked has heard of it.
func (w *simWorld) decide(r *simRegion) {
	l, asked := r.lineage.Clone(), []*simRegion{r}
	if !w.cut || w.day != takeovers {
		asked = append(asked, r.other)
	}
	if !r.State().Owns() || l.Hold == nil || w.cut && len(asked) > 1 ||
		slices.ContainsFunc(asked, func(x *simRegion) bool { return x.lineage.At != l.At || !x.told() }) {
		return
	}
	at := l.Hold.After
	if at == catalog.NextWindow {
		at = crdt.MinTime
		for _, x := range asked {
			for _, g := range x.State().Generations() {
				last := g.For(w.outlet)
				at = max(at, last.Outbox.Share.Clip(outbox.LastEnd(last.Spec, g.WatermarkOf(last.Number(), g.Partial))))
			}
		}
	}
	l.Timeline, l.Hold, w.switches = l.Timeline.Switched(at, l.Hold.To), nil, append(w.switches, at)
	w.enter(r, l)
}

// flip hands the shard and the catalog over as planned. The successor's shard may know another timeline than its predecessor's.
func (w *simWorld) flip() {
	from, to := w.owner, w.owner.other
	if w.cut || slices.ContainsFunc(w.versions, func(v *simVersion) bool { return from.runners[v.id].inherits(from.State()) }) {
		return
	}
	if !w.versions[0].job.Emit.EveryRegion {
		from.lead()
		clear(from.flying)
	}
	w.copyCatalog(to)
	begins := to.begin(from.State().Epoch())
	from.change(begins)
	w.owner = to
}

// takeOver makes the other region an owner behind a cut. The former one sends on.
func (w *simWorld) takeOver() {
	if to := w.owner.other; w.day == takeovers && w.claimed == nil {
		begins := to.begin(w.owner.State().Epoch())
		w.cut, w.claimed = true, &begins
		l := to.lineage
		l.Hold = nil
		w.enter(to, l)
	}
}

func (w *simWorld) setCut(cut bool) {
	w.cut = cut
	if !cut && w.claimed != nil {
		w.owner.change(*w.claimed)
		w.owner, w.claimed = w.owner.other, nil
	}
}

// begin makes the region the owner by an epoch above one, and returns what tells the other region of that.
func (r *simRegion) begin(above election.Epoch) election.Command {
	rec := r.State().Ownership().Record
	e, last := max(above, rec.Promised).Next(rec.Self), rec.LastID()
	first := election.EntryID{Epoch: e, Position: last.Position + 1}
	begins := election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: last, Last: first.Position,
		Confirmed: first.Position, Control: []election.Control{{EntryID: first, Config: rec.Config()}}}}
	r.change(election.Command{Kind: election.Promise, Epoch: e})
	r.change(begins)
	return begins
}

// settle ends the faults, and goes on until nothing is left to do.
func (w *simWorld) settle() {
	w.setCut(false)
	for round, busy := 0, true; busy; round++ {
		if round == 1000 {
			w.t.Fatalf("something is left to do:\n%s%s", w.regions[0].outboxes(), w.regions[1].outboxes())
		}
		busy = round < 4 // for the catalog
		for _, r := range w.regions {
			if round < 4 {
				w.copyCatalog(r)
				r.tell()
				w.decide(r)
			}
			for _, v := range w.versions {
				busy = r.take(v, r) || busy
				busy = r.take(v, r.other) || busy
				busy = r.feed(v.id) || busy
				busy = r.send(v) || busy
				busy = r.sinkDiff() || busy
			}
		}
	}
}
