package emission

import (
	"context"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// A region that had read more of a log than the seal lets count has sent that too: its rows are sent as they are without.
func TestWhatASealTookBackIsSentAgain(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	b := source("b")
	m.advance("a", "x", 5, 25)
	m.advance("b", "y", 6, 15)
	sealed, _ := m.State().Generation(m.id).SourceState(b)
	m.advance("b", "y", 7, 25)
	await(t, "all is sent", func() bool { return m.settled(20) })
	m.must(&seals.Tell{At: catalog.GenerationOf(1, 9), Seals: []catalog.Seal{{Log: b, TopicID: "another",
		Ends: []catalog.SealedAt{{Generation: m.id, SourcePoint: crdt.SourcePoint{Source: b, Point: sealed.Point}}}}}})
	m.install("b", sealed.Point, m.delta("b", "y", 6))
	await(t, "what counts is sent", func() bool {
		last := ""
		for _, v := range s.taken() {
			if strings.Contains(v, " y ") {
				last = v
			}
		}
		return last == `-.010 y "n":1,"revision":1,"complete":true`
	})
}

// What was sent of a window that lacked a region is taken back where that region's state, as a whole, has having hide it.
func TestWhatAStateJoinHidesIsTakenBack(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"},
		Excluded: []shard.Exclusion{{Generation: m.id, Regions: []crdt.RegionID{"b"}}}})
	m.advance("a", "x", 5, 9)
	m.advance("a", "x", 6, 15)
	await(t, "the incomplete row is sent", func() bool { return len(s.taken()) == 1 })
	at, _ := m.State().Generation(m.id).SourceState(source("b"))
	m.install("b", at.Point.After(0, crdt.Hash{9}, 25, crdt.Counted), m.delta("b", "x", 7))
	m.must(&shard.Reach{})
	await(t, "the window is sent whole", func() bool { return m.settled(10) })
	check(t, s, `-.010 x "n":2,"revision":2,"complete":false`, `-.010 x "revision":3,"retracted":true`)
}

// install puts a whole state of what a region contributes in place of the current one.
func (m *machine) install(r crdt.RegionID, to crdt.Point, deltas ...crdt.Delta) {
	m.t.Helper()
	res, err := m.Propose(context.Background(), &shard.StagingBegin{Generation: m.id, Origin: r})
	if err != nil {
		m.t.Fatal(err)
	}
	s := source(r)
	at, _ := m.State().Generation(m.id).SourceState(s)
	m.must(&shard.StagingChunk{Generation: m.id, Origin: r, Copy: res.Copy, Deltas: deltas})
	m.must(&shard.Install{Install: crdt.Install{Generation: m.id, Origin: r, Copy: res.Copy, Horizon: crdt.MinTime,
		To: crdt.Frontier{s: to}}, Chunks: 1, Confirmed: []shard.SourceMark{{Source: s, Mark: at.Point.Mark()}}})
}
