package worker

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
)

func TestASourceIsLeftToARegionThatIsAhead(t *testing.T) {
	s, now := crdt.Source{Region: "here", Topic: "events"}, time.Unix(1000, 0)
	stands := func(offset int64, ahead ...crdt.Source) []*Progress {
		return []*Progress{nil, {Points: crdt.Frontier{s: {Offset: offset}}, Ahead: ahead}}
	}
	h := deferrals{}
	for _, step := range []struct {
		after  time.Duration
		stands []*Progress
		keep   bool
	}{
		{0, stands(5), false},
		{0, stands(5, s), true},
		{maxDeferral - 1, stands(5, s), true},
		{1, stands(5, s), false}, // nothing comes
		{0, stands(6, s), true},
		{maxDeferral - 1, stands(7, s), true},
		{maxDeferral - 1, stands(7, s), true}, // it came further meanwhile
		{0, stands(9), false},
	} {
		now = now.Add(step.after)
		if got := h.defers(now, s, step.stands); got != step.keep {
			t.Fatalf("at %v: %v", now, got)
		}
	}
}

func TestSourcesThatComeFromAnotherRegionHoldUpNoOther(t *testing.T) {
	b := newBench(t, 2)
	other, ahead := b.sources[0].ID, b.sources[1].ID
	b.region.ahead = []crdt.Source{ahead}
	b.produce(200, event)
	b.start()
	defer func() { b.stop() }()
	at := func(s crdt.Source) int64 { return b.region.shards[1].points[s].Offset }
	b.await("the other source is worked", func() bool { return at(other) == 100 })
	b.region.mu.Lock()
	if n := at(ahead); n != 0 {
		t.Errorf("%d records were read that come from another region", n)
	}
	b.region.ahead = nil
	b.region.mu.Unlock()
	b.await("all are worked", func() bool { return b.everywhereAt(100) })
}

// Sources of a lost region are read from the copy of their log, and never count as idle.
func TestALostRegionsSourcesAreReadFromTheCopyAndNeverIdle(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	b.produce(200, event)
	var lost []Source
	for _, s := range b.sources {
		s.ID.Region = "there"
		s.First = crdt.FirstPoint(s.ID, 0)
		lost = append(lost, s)
		for _, shard := range b.region.shards {
			shard.points[s.ID] = s.First
		}
	}
	b.start()
	defer func() { b.stop() }()
	own := Assigned{Generation: generation, Origin: "here", File: []byte(jobFile), Sources: b.sources}
	b.region.take <- []Assigned{own, {Generation: generation, Origin: "there", File: []byte(jobFile), Sources: lost}}
	b.awaitAll("both are worked", 100, 400)
	b.await("the own ones are idle", func() bool { return len(b.region.shards[0].idle) == 2 })
	b.region.take <- []Assigned{own}
	b.await("the lost ones are given up", func() bool { return len(b.region.reports) == 2 })
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	for s := range b.region.shards[0].idle {
		if s.Region != "here" {
			t.Errorf("%v is idle", s)
		}
	}
}

// A region was lost before every shard had heard of a new source. Its other sources are worked.
func TestALostRegionsSourceThatAShardLacksHoldsUpNoOther(t *testing.T) {
	b := newBench(t, 2)
	b.produce(200, event)
	var lost []Source
	for i, s := range b.sources {
		s.ID.Region = "there"
		s.First = crdt.FirstPoint(s.ID, 0)
		lost = append(lost, s)
		for _, shard := range b.region.shards[i:] {
			shard.points[s.ID] = s.First
		}
	}
	b.start()
	defer func() { b.stop() }()
	b.region.take <- []Assigned{{Generation: generation, Origin: "there", File: []byte(jobFile), Sources: lost}}
	b.await("the one that all know is worked", func() bool {
		return b.region.shards[0].points[lost[0].ID].Offset == 100 && b.region.shards[1].points[lost[0].ID].Offset == 100
	})
	b.await("why the other is not is told", func() bool {
		return slices.ContainsFunc(b.region.reports, func(r Report) bool { return r.Source == lost[1].ID && r.Stopped != "" })
	})
}

func TestOnlyAMarkThatTheLogLeadsToIsVerified(t *testing.T) {
	b := newBench(t, 1)
	b.produce(100, event)
	b.start()
	b.await("the log is read", func() bool { return b.everywhereAt(50) })
	b.stop()
	s := b.sources[0]
	end := b.region.shards[0].points[s.ID].Mark()
	other := end
	other.Chain[0]++
	for to, want := range map[crdt.Mark]bool{end: true, other: false, {Offset: 50}: false, s.First.Mark(): true} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		got, err := VerifyMark(ctx, b.client, s.ID, s.First.Mark(), to, hclog.NewNullLogger())
		cancel()
		if err != nil || got != want {
			t.Errorf("to %v: %v, %v", to, got, err)
		}
	}
	defer func(d time.Duration) { silentLog = d }(silentLog)
	silentLog = 100 * time.Millisecond
	_, err := VerifyMark(t.Context(), b.client, s.ID, end, crdt.Mark{Offset: 51}, hclog.NewNullLogger())
	if err == nil || !strings.Contains(err.Error(), "has returned no record") {
		t.Errorf("beyond the log's end: %v", err)
	}
}
