package absence

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

const partial3s = "emit: {from: owner, unreachable: {partial: 3s}, sinks: [{kafka: {topic: out}}]}"

// traffic says how many records each source's log gets in a second, and how many of them the shard takes at most. Ten records are a
// second of event time.
type traffic map[crdt.Source]struct{ written, read int64 }

func healthy() traffic { return traffic{a0: {10, 100}, b0: {10, 100}, b1: {10, 100}, c0: {10, 100}} }

func (t traffic) with(written, read int64, sources ...crdt.Source) traffic {
	for _, s := range sources {
		t[s] = struct{ written, read int64 }{written, read}
	}
	return t
}

// player is a rig whose leader looks twice a second. It learns the ends of logs three seconds late, as from logwatch.
type player struct {
	*rig
	ends    map[crdt.Source][]int64 // at each look
	past    []observation
	changed int // how often the Absence has
	// consistent says that the leader takes the job for a consistent one.
	consistent bool
}

func newPlayer(t *testing.T, emit string) *player {
	p := &player{rig: newRig(t, emit), ends: map[crdt.Source][]int64{}}
	for s := range healthy() {
		p.ends[s] = []int64{10}
	}
	p.play(5*time.Second, healthy())
	return p
}

func (p *player) play(d time.Duration, t traffic, silent ...*region) {
	const step, looksOfEnds, looksOfMoves = 500 * time.Millisecond, 6, 4
	for range d / step {
		before := p.observation
		before.regions = slices.Clone(p.regions)
		p.past = append(p.past, before)
		p.pass(step, silent...)
		earlier := p.past[max(len(p.past)-looksOfMoves, 0)]
		p.earlier, p.earlierAt = earlier.state, earlier.now
		for i := range p.regions {
			p.regions[i].logs.Ends = map[log.Partition]int64{}
			p.regions[i].earlierEnds = earlier.regions[i].logs.Ends
		}
		for s, rate := range t {
			end := p.ends[s][len(p.ends[s])-1] + rate.written/2
			p.ends[s] = append(p.ends[s], end)
			if at, _ := p.generation().Point(s); rate.read > 0 && at.Offset < end {
				p.read(min(end, at.Offset+rate.read/2), s)
			}
			if r := &p.regions[s.Region[0]-'a']; !r.logs.Unanswered {
				r.logs.Ends[logwatch.PartitionOf(s)] = p.ends[s][max(len(p.ends[s])-1-looksOfEnds, 0)]
			}
		}
		p.generation().Plan.Consistent = p.consistent
		p.seen = p.observe()
		changes := p.changes()
		p.generation().Plan.Consistent = false
		for _, c := range changes {
			p.apply(c)
			p.changed++
		}
	}
}

// burst adds records to a log at once.
func (p *player) burst(s crdt.Source, records int64) { p.ends[s][len(p.ends[s])-1] += records }

func TestASourceThatAnswersAndMakesNoProgressIsLeftOutUntilItHasCaughtUp(t *testing.T) {
	for name, c := range map[string]struct {
		traffic traffic
		change  func(p *player)
		within  time.Duration
		out     []crdt.Source
	}{
		"a full disk":          {healthy().with(10, 0, b0, b1), nil, 5 * time.Second, []crdt.Source{b0, b1}},
		"an own source stands": {healthy().with(10, 0, a0), nil, 5 * time.Second, []crdt.Source{a0}},
		"a narrow link":        {healthy().with(10, 2, b0, b1), nil, 8 * time.Second, []crdt.Source{b0, b1}},
		"a link too slow to ask": {
			healthy().with(10, 2, b0, b1), func(p *player) { p.b.logs.Unanswered = true }, 8 * time.Second, []crdt.Source{b0, b1},
		},
		"a full disk behind such a link": {
			healthy().with(10, 0, b0, b1), func(p *player) { p.b.logs.Unanswered = true }, 5 * time.Second, []crdt.Source{b0, b1},
		},
		"it stands, and its region answers late": {
			healthy().with(0, 0, b0, b1), func(p *player) { p.b.logs.Late = true }, 5 * time.Second, []crdt.Source{b0, b1},
		},
		"a truncated log":       {healthy().with(0, 0, b1), func(p *player) { p.burst(b1, -40) }, 7 * time.Second, []crdt.Source{b1}},
		"it never becomes idle": {healthy().with(0, 0, b1), nil, 37 * time.Second, []crdt.Source{b1}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlayer(t, partial400)
			if c.change != nil {
				c.change(p)
			}
			p.play(c.within, c.traffic)
			p.expectOut("sick", c.out...)
			p.play(20*time.Second, c.traffic)
			p.b.logs.Unanswered, p.b.logs.Late = false, false
			p.play(20*time.Second, healthy())
			p.expectOut("recovered")
			if p.changed != 2 {
				t.Errorf("the sources that are left out have changed %d times", p.changed)
			}
		})
	}
}

func TestNoSourceIsLeftOutThatMakesProgressOrHoldsNothingBack(t *testing.T) {
	for name, c := range map[string]struct {
		traffic traffic
		burst   int64
	}{
		"a backlog that shrinks":    {healthy().with(2, 6, b0), 500},
		"a quiet source":            {healthy().with(0, 100, b0), 0},
		"a transaction's marker":    {healthy().with(0, 0, b0), 1},
		"this shard takes nothing":  {healthy().with(10, 0, a0, b0, b1, c0), 0},
		"an own source that's slow": {healthy().with(10, 2, a0), 0},
	} {
		p := newPlayer(t, partial400)
		p.burst(b0, c.burst)
		if p.play(25*time.Second, c.traffic); p.changed > 0 {
			t.Errorf("%s: %+v is left out", name, p.generation().Absence)
		}
	}
}

func TestARateLimitMakesNoSourceSickAndHidesNoFullDisk(t *testing.T) {
	limited := func() *player {
		p := newPlayer(t, partial400)
		l := catalog.PlainLineage(p.generation().Plan.Name, p.job.ID)
		l.SetRate(nil, 4)
		p.apply(&catalog.TellLineages{At: p.job.ID, Lineages: []catalog.Lineage{l}})
		return p
	}
	p := limited()
	if p.play(25*time.Second, healthy().with(10, 2, b0, b1)); p.changed > 0 {
		t.Errorf("while their backlogs grow, %+v is left out", p.generation().Absence)
	}
	p = limited()
	if p.play(25*time.Second, healthy().with(10, 4, b0).with(10, 0, b1)); p.changed > 0 {
		t.Errorf("while it waits for its turn, %+v is left out", p.generation().Absence)
	}
	p.play(8*time.Second, healthy().with(10, 0, b0, b1))
	p.expectOut("a full disk", b0, b1)
}

func TestAShortLossWhoseProducersStayAwayCostsNoMoreThanALongOne(t *testing.T) {
	p := newPlayer(t, partial3s)
	abandoned := healthy().with(0, 100, b0, b1)
	p.play(500*time.Millisecond, abandoned, p.b)
	p.play(2*time.Second, abandoned)
	p.expectOut("within the job's patience")
	p.play(500*time.Millisecond, abandoned)
	p.expectOut("after it", b0, b1)

	p.play(20*time.Second, healthy().with(20, 100, b0, b1))
	p.play(10*time.Second, abandoned)
	p.expectOut("quiet, long after the loss")
}

func TestARegionDoesNotWaitForOwnSourcesThatAnotherHasGivenUp(t *testing.T) {
	p := newPlayer(t, partial3s)
	p.b.logs.Without = []crdt.RegionID{"a"}
	p.play(3*time.Second, healthy().with(0, 100, a0))
	p.expectOut("abandoned", a0)
}

func TestMaxLagBoundsHowLongARegionThatTrailsHoldsPartialWindows(t *testing.T) {
	trailing := healthy().with(2, 100, b0, b1)
	p := newPlayer(t, partial400)
	p.play(time.Minute, trailing)
	p.expectOut("without the setting")

	p = newPlayer(t, "emit: {from: owner, unreachable: {partial: 400ms, max_lag: 8s}, sinks: [{kafka: {topic: out}}]}")
	p.play(10*time.Second, trailing)
	p.expectOut("8 s behind")
	p.play(time.Second, trailing)
	p.expectOut("further", b0, b1)
	p.play(2*time.Second, healthy().with(20, 100, b0, b1))
	p.expectOut("just within the bound", b0, b1)
	p.play(4*time.Second, healthy().with(20, 100, b0, b1))
	p.expectOut("well within it")
}

func TestARegionThatIsDeclaredAwayIsLeftOutAlthoughItAnswers(t *testing.T) {
	p := newPlayer(t, unchosen)
	p.play(20*time.Second, healthy().with(2, 100, b0, b1))
	p.apply(Declare(p.state, "b", false))
	p.away = Declarations(p.state)
	if away := p.stillAway(); !slices.Equal(away, p.away) || !slices.Equal(Away(p.state), []crdt.RegionID{"b"}) {
		t.Fatalf("of %v, %v stays", p.away, away)
	}
	p.play(5*time.Second, healthy())
	p.expect("away", 150, 310, 310)
	p.play(20*time.Second, healthy().with(20, 100, b0, b1))
	p.expectOut("caught up")
	if away := p.stillAway(); len(away) > 0 {
		t.Errorf("%v stays away", away)
	}
}

func TestAnOwnerWithAFullDiskHandsOverOnlyToARegionThatTakesRecords(t *testing.T) {
	r := newRig(t, unchosen)
	var full fullDisk
	look := func(b, c int64) []crdt.RegionID {
		r.pass(movedWithin)
		return full.successors(&r.observation, func() []peer.View { return []peer.View{{Region: "b", Behind: b}, {Region: "c", Behind: c}} })
	}
	if got := slices.Concat(look(5, -1), look(5, 7), look(5, 7)); len(got) > 0 {
		t.Errorf("all disks are full, and the shard goes to %v", got)
	}
	if got := look(5, 8); !slices.Equal(got, []crdt.RegionID{"c"}) {
		t.Errorf("the successors are %v", got)
	}
}
