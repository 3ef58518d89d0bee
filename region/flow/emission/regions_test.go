package emission

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
)

// tellStage tells the shard of one region's stage.
func (m *machine) tellStage(region crdt.RegionID, stage catalog.Stage) {
	m.must(&members.Tell{At: catalog.GenerationOf(1, 100+m.State().Index), Regions: []catalog.RegionStage{{Region: region, Stage: stage}}})
}

// sentAlone returns what a region sends while the other one does nothing.
func (s simScript) sentAlone(r *simRegion) []simSent {
	before := len(s.sent())
	s.drain(r, nil)
	return s.sent()[before:]
}

func wantOutranks(t *testing.T, later, earlier []simSent) {
	t.Helper()
	byRank := func(a, b simSent) int { return a.rank.compare(b.rank) }
	if len(later) == 0 || len(earlier) == 0 || byRank(slices.MinFunc(later, byRank), slices.MaxFunc(earlier, byRank)) <= 0 {
		t.Errorf("%v\ndo not outrank%v", later, earlier)
	}
}

func TestALaterVersionOutranksThatOfARegionWithALongerLog(t *testing.T) {
	s := newScript(t, "stages every region", topics)
	for range 500 {
		s.b.try(&shard.Reach{})
	}
	s.half()
	earlier := s.sentAlone(s.b)
	s.now = s.now.Add(time.Second)
	s.read(s.v1)
	wantOutranks(t, s.sentAlone(s.a), earlier)
}

func TestRevisionsRiseUnderANewLeaderWhoseClockIsBehind(t *testing.T) {
	s := newScript(t, "stages every region", topics)
	s.half()
	earlier := s.sentAlone(s.a)
	s.now = s.now.Add(-30 * 24 * time.Hour)
	s.a.lead()
	s.read(s.v1)
	wantOutranks(t, s.sentAlone(s.a), earlier)
}

func TestAllRowsOutrankThoseOfARemovedRegionWhoseClockWasAhead(t *testing.T) {
	s := newScript(t, "stages every region", topics)
	s.read(s.v1)
	rows := s.sentAlone(s.a)
	now := s.now
	s.now = now.Add(30 * 24 * time.Hour)
	lost := s.sentAlone(s.b)
	s.now = now
	s.a.tellStage("b", catalog.Removed)
	again := s.sentAlone(s.a)
	wantOutranks(t, again, lost)
	if len(compacted(again)) != len(compacted(rows)) || !emit.IsSweep(&again[len(again)-1].held.Row) {
		t.Fatalf("after the removal come%v\nwant these, and a sweep:%v", again, rows)
	}
	wantOutranks(t, again[:1], again[len(again)-1:])
}

func TestARemovalRestatesRowsInEveryTopicButThatOfAppends(t *testing.T) {
	job := simJobs["stages every region"]
	job.sink = "}}, {kafka: {topic: log, form: append, corrections: append"
	w := newSimWorld(t, job, takeovers, topics, 1)
	s := simScript{w, w.regions[0], w.regions[1], w.versions[0], w.versions[1]}
	s.read(s.v1)
	rows := s.sentAlone(s.a)
	s.a.tellStage("b", catalog.Removed)
	again := compacted(s.sentAlone(s.a))
	if len(again) == 0 || len(again) != len(compacted(rows)) {
		t.Fatalf("after the removal come%v\nwant these:%v", again, rows)
	}
	for _, version := range again {
		if version.held.IntactIn(0) || !version.held.IntactIn(1) {
			t.Errorf("%v is left out of the topics %b", version, version.held.Intact)
		}
	}
}

func TestTheOldestRegionThatStaysIsTheFirstHome(t *testing.T) {
	s := newScript(t, "every region", topics)
	want := func(homes ...crdt.RegionID) {
		t.Helper()
		if got := s.b.runners[s.v1.id].e.homes(); !slices.Equal(got, homes) {
			t.Errorf("the homes are %v, want %v", got, homes)
		}
	}
	s.flip()
	want("a", "b")
	s.b.tellStage("aa", catalog.Member)
	want("a", "b", "aa")
	s.b.tellStage("a", catalog.Leaving)
	want("b")
}
