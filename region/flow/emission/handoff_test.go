package emission

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

var (
	oneShard, twoShards  = keyspace.ShardRange{First: 1, Count: 1}, keyspace.ShardRange{First: 1, Count: 2}
	lastTwo, threeShards = keyspace.ShardRange{First: 2, Count: 2}, keyspace.ShardRange{First: 1, Count: 3}
)

// handoffs are what may happen between the beginning of a handoff and the switch.
var handoffs = []struct {
	name  string
	exact bool // it needs no repair
	play  func(*rescaleBench)
}{
	{"it succeeds", true, (*rescaleBench).drain},
	{"the second attempt succeeds", true, func(b *rescaleBench) {
		b.work(b.random.IntN(12))
		b.lineage.Rescale.Attempt++
		b.enter(catalog.Copying)
		b.traffic(10)
		b.beginHandoff()
		b.drain()
	}},
	{"a new owner of the catalog forces the switch", false, func(b *rescaleBench) {
		b.work(b.random.IntN(6))
		b.lineage.Rescale.Forced = true
	}},
	{"the region is cut off before it hears of the switch", false, func(b *rescaleBench) {
		b.drain()
		b.cutOff()
		b.traffic(10)
		b.settle()
		b.check()
	}},
}

func TestASinkMissesAndRepeatsNothingWhenOtherShardsTakeItOver(t *testing.T) {
	ranges := [][2]keyspace.ShardRange{{oneShard, lastTwo}, {oneShard, twoShards}, {threeShards, lastTwo}}
	for n, name := range slices.Sorted(maps.Keys(appendOnlyJobs)) {
		body := appendOnlyJobs[name]
		for h, handoff := range handoffs {
			for seed := range int(*simSeeds / 2) {
				if !long.Wanted() && (n+h+4*seed)%8 > 0 {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/%d", name, handoff.name, seed), func(t *testing.T) {
					sink := []string{onceSink, "early: true", onceSink, "partition_by: key"}[(seed+2*h)%4]
					if sink != onceSink && !strings.Contains(body, "select") {
						sink += ", " + upsertSink
					}
					shards := ranges[(seed+n+h)%len(ranges)]
					b := newRescaleBench(t, body, sink, shards[0], shards[1], uint64(seed<<8|h))
					b.traffic(30)
					b.beginHandoff()
					handoff.play(b)
					b.lineage = switched(b.lineage)
					for _, i := range b.random.Perm(len(b.shards)) { // other regions send records as soon as they have heard
						b.tell(b.shards[i])
						b.traffic(3)
					}
					b.traffic(15)
					b.finish()
					if handoff.exact && b.lineage.Rescale.Copies() && b.topic.reads > 0 {
						t.Errorf("the topic was read back %d times", b.topic.reads)
					}
				})
			}
		}
	}
}

// afterAFalseAbsence returns a job whose partial watermark has gone on without a region that was only quiet.
func afterAFalseAbsence(t *testing.T, body, sink string) *rescaleBench {
	b := newRescaleBench(t, body, sink, oneShard, lastTwo, 1)
	leaveOut := func(regions ...crdt.RegionID) {
		for _, w := range b.writers {
			w.must(&shard.Absent{Generation: w.whole().ID, Absence: shard.Absence{Regions: regions}})
		}
	}
	b.traffic(20)
	b.settle()
	leaveOut("b")
	b.put("a", b.now+1, 0, 7)
	b.put("a", time.Minute.Milliseconds(), 0, 8)
	leaveOut()
	b.put("b", b.now+50, 0, 9)
	b.settle()
	if w := b.writers[0]; !w.in(w.State()).HoldsPartial() {
		t.Fatal("the last stage has no partial rows")
	}
	return b
}

func TestRowsThatWaitForTheirOwnTimeHoldUpNoRescaleAfterAFalseAbsence(t *testing.T) {
	const firsts = `, sources: [{stage: s, key: [n], aggregates: {m: first(n)}}], window: {global: true, every: change}`
	for _, first := range []string{"a lookup", "an outer join", "windows"} {
		t.Run(first, func(t *testing.T) {
			b := afterAFalseAbsence(t, "stages: {s: {"+appendOnlyJobs[first]+"}}"+firsts, onceSink)
			b.check()
			b.beginHandoff()
			b.drain()
			b.lineage = switched(b.lineage)
			b.tell(b.shards...)
			b.finish()
		})
	}
}

func TestARescaleDoesNotStopAJobWhoseSinkWaitsForPartialWindows(t *testing.T) {
	const totals = ", sources: [{stage: s, key: [k], aggregates: {m: sum(n)}}], window: {global: true}"
	b := afterAFalseAbsence(t, "stages: {s: {"+appendOnlyJobs["windows"]+"}}"+totals, upsertSink)
	if got := b.waitsFor(); !strings.Contains(got, "the watermark to pass the windows that a source was left out of") {
		t.Errorf("the rescale waits for %q", got)
	}
	b.put("b", time.Minute.Milliseconds(), 2, 0)
	b.settle()
	b.beginHandoff()
	b.drain()
}

func switched(l catalog.Lineage) catalog.Lineage {
	l.Rescale.EpochStep = shard.EpochStep(1<<16|1, 1<<16|1)
	return l.Rescaled(0)
}

func TestAnOldWriterThatHasNotHeardOfTheSwitchIsFenced(t *testing.T) {
	b := newRescaleBench(t, appendOnlyJobs["a select"], onceSink, oneShard, lastTwo, 1)
	b.traffic(10)
	old := b.shards[0]
	b.lineage.Rescale.Forced = true
	b.lineage = switched(b.lineage)
	b.tell(b.shards[1], b.shards[2])
	b.settle()
	b.readsOn = true
	b.traffic(10)
	b.settle()
	if old.State().Generation(b.ids[0]).Pending() == 0 {
		t.Error("the old shard has no rows left that it must not send")
	}
	b.tell(old)
	b.finish()
}

func TestNewWritersRefillATopicThatIsLostWithItsCursorsDuringTheHandoff(t *testing.T) {
	b := newRescaleBench(t, appendOnlyJobs["a select"], onceSink, oneShard, lastTwo, 1)
	b.traffic(20)
	b.beginHandoff()
	b.drain()
	clear(b.topic.cursors)
	clear(b.topic.last)
	b.model.committed = nil
	b.lineage = switched(b.lineage)
	b.tell(b.shards...)
	b.finish()
}

func TestAnOldWritersLastCursorHasTheExtentOfItsLastRows(t *testing.T) {
	m := &running{machine: newMachineOf(t, withSinks(file, "{kafka: {topic: first}}", "{kafka: {topic: second}}"))}
	s, st := new(twoTopics), m.State()
	r := New(Config{Replica: m.machine, Sinks: s}).newRunner(outletID{st.Generations()[0].ID, sinks.KafkaKind}, "counts")
	if err := r.claim(t.Context(), st, r.in(st)); err != nil {
		t.Fatal(err)
	}
	s.rows[1] = make([]rows.Row, 3)
	_ = r.endDrain(t.Context(), st, r.in(st)) // the shard refuses it, since no rescale is under way
	if c, err := parseCursor(s.cursor); err != nil || c.Extent != "3" {
		t.Errorf("the cursor is %q: %v", s.cursor, err)
	}
}

func TestANewWriterDoesNotAppendARowAgainThatHasVanishedBeforeTheRescale(t *testing.T) {
	const body = `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: count()}}], window: {tumbling: 10ms}, allowed_lateness: 1h, having: "n != 2"`
	b := newRescaleBench(t, body, onceSink, oneShard, lastTwo, 1)
	b.put("a", 1000, 2, 0)
	b.put("b", 1000, 2, 0)
	for range 2 {
		b.put("a", 5, 0, 7)
		b.settle()
	}
	b.beginHandoff()
	b.drain()
	b.lineage = switched(b.lineage)
	b.tell(b.shards...)
	b.put("a", 5, 0, 7)
	b.settle()
	b.model.checkAppended(day{idles: true})
}

func TestAHandoffWaitsForRestatementsAndTakesNoNewOnes(t *testing.T) {
	b := newRescaleBench(t, appendOnlyJobs["windows"], upsertSink, oneShard, twoShards, 1)
	m := b.shards[0]
	ask := func(generation int) shard.Code {
		res, _ := m.Propose(t.Context(), &outbox.Repair{Generation: b.ids[generation], Step: outbox.RepairRestate, Restatement: outbox.Restatement{Region: "b", Topic: "out"}})
		return res.Code
	}
	b.beginHandoff()
	b.drain()
	if old, next := ask(0), ask(1); old != shard.Refused || next != shard.Refused {
		t.Errorf("during the handoff the requests are %v and %v", old, next)
	}
	b.enter(catalog.Copying)
	if old, next := ask(0), ask(1); old != shard.Applied || next != shard.Duplicate || !strings.Contains(b.waitsFor(), "restated") {
		t.Errorf("before it they are %v and %v, and it waits for %q", old, next, b.waitsFor())
	}
}

func TestNewWritersRestateKeysAfterAnOutageThatOnlyTheOldOnesHaveSeen(t *testing.T) {
	b := newRescaleBench(t, appendOnlyJobs["a later window"], upsertSink+", early: true", oneShard, lastTwo, 1)
	b.beginHandoff()
	b.drain()
	b.cutOff()
	b.traffic(5)
	b.settle()
	b.lineage = switched(b.lineage)
	b.tell(b.shards...)
	w := b.writers[1]
	for succeeds(w.in(w.State())) && b.step(w) {
	}
	if got := w.in(w.State()).Outbox.Restatements; len(got) != 1 || got[0].Region != "b" {
		t.Errorf("the pending restatements are %+v", got)
	}
}

func TestASinkThatWasAddedAfterARescaleIsNotTakenOverWhenAReplaySharesIt(t *testing.T) {
	b := newDeliveryBench(t, appendOnlyJobs["a select"], onceSink)
	b.put("a", 100, 0, 7, 1)
	b.want("at first", "1")
	l := lineageOf(&simVersion{id: b.id}, &simVersion{id: catalog.GenerationOf(1, 2)})
	l.Rescale = &catalog.Rescale{To: b.id, FromShards: twoShards, ToShards: keyspace.AllShards(1), Phase: catalog.Done}
	b.must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	if g := b.generation(); succeeds(g) || !g.Outbox.HasSent(g.AllSent()) {
		t.Errorf("the outbox is %+v", g.Outbox)
	}
}

func TestAShardFencesTheFormerWritersOfAllItsKeys(t *testing.T) {
	for _, counts := range [][2]int{{4, 2}, {2, 4}, {2, 3}, {3, 2}, {1, 32}, {32, 5}} {
		for k := range 1000 {
			key := fmt.Append(nil, k)
			first, last := overlapping(int(keyspace.ShardOf(key, counts[0])), counts[0], counts[1])
			if former := int(keyspace.ShardOf(key, counts[1])); former < first || former > last || last >= counts[1] {
				t.Fatalf("%v: key %s was on %d, and %d to %d are fenced", counts, key, former, first, last)
			}
		}
	}
}

func TestNewShardsOutrankOldOnesWhateverTheirEpochs(t *testing.T) {
	for _, c := range []struct{ old, next, step uint64 }{{1, 1, 1}, {9, 2, 8}, {2, 9, 1}, {1 << 20, 1<<20 - 1, 1 << 20}} {
		if got := election.Epoch(shard.EpochStep(uint64(election.EpochOf(c.old, 2)), uint64(election.EpochOf(c.next, 1)))); got != election.EpochOf(c.step, 0) {
			t.Errorf("from epoch %d to %d the step is %v, want %d", c.old, c.next, got, c.step)
		}
	}
}
