package coordinator

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// Sources of a region that can't be reached are worked by the first region that is left, after a while, and by the next one
// where they come no further.
func TestSourcesOfAnUnreachableRegionGoToTheFirstRegionLeft(t *testing.T) {
	const after = 10 * time.Second
	task := Task{Source: crdt.Source{Region: "c", Topic: "events"}}
	type look struct {
		after  time.Duration
		lost   bool
		offset int64
		works  bool
	}
	for name, c := range map[string]struct {
		self crdt.RegionID
		do   []look
	}{
		"the first": {"a", []look{{0, false, 1, false}, {0, true, 1, false}, {after - 1, true, 1, false}, {1, true, 1, true},
			{1, true, 2, true}, {0, false, 2, false}, {0, true, 2, false}, {after, true, 2, true}}},
		"a link that flaps": {"a", []look{{0, true, 1, false}, {after - 1, false, 1, false}, {1, true, 1, false}, {after - 1, true, 1, false}}},
		"the second": {"b", []look{{0, true, 1, false}, {after - 1, true, 1, false}, {1, true, 2, false}, {after - 1, true, 3, false},
			{after - 1, true, 3, false}, {1, true, 3, true}, {1, true, 4, true}}},
	} {
		t.Run(name, func(t *testing.T) {
			h, now := newTakeover(c.self, after), time.Unix(1000, 0)
			for i, l := range c.do {
				now = now.Add(l.after)
				var unreachable []crdt.RegionID
				at := map[Task]int64{}
				if l.lost {
					unreachable, at[task] = []crdt.RegionID{"c"}, l.offset
				}
				if got := h.tasks(now, []crdt.RegionID{"a", "b", "c"}, unreachable, at); (len(got) > 0) != l.works {
					t.Fatalf("look %d: %v", i, got)
				}
			}
		})
	}
}

// Where the copy is of no use the source is tried again later.
func TestATakenOverSourceWithoutAUsableCopyIsRetriedLater(t *testing.T) {
	const after = 10 * time.Second
	task, now := Task{Source: crdt.Source{Region: "b", Topic: "events"}}, time.Unix(1000, 0)
	h := newTakeover("a", after)
	works := func() bool {
		return len(h.tasks(now, []crdt.RegionID{"a", "b"}, []crdt.RegionID{"b"}, map[Task]int64{task: 1})) > 0
	}
	works()
	if now = now.Add(after); !works() {
		t.Fatal("not worked at first")
	}
	h.postpone(now, task)
	if now = now.Add(after - 1); works() {
		t.Fatal("worked though it was put aside")
	}
	if now = now.Add(1); !works() {
		t.Fatal("not tried again")
	}
}

// A log that is about to be sealed is taken from its copy at once, though its region is there; until it is sealed.
func TestALogAboutToBeSealedIsReadFromItsCopyAtOnce(t *testing.T) {
	log := crdt.Source{Region: "b", Topic: "events"}
	f := newFixture(t)
	f.propose(&shard.Note{Name: FinishNote, Value: crdt.AppendSource(nil, log)})
	unfinished := Unfinished(f.shards.State(0))
	if len(unfinished) != 1 || unfinished[0] != log {
		t.Fatalf("unfinished: %v", unfinished)
	}
	h, task := newTakeover("a", time.Hour), Task{Source: log}
	if got := h.tasks(time.Unix(1000, 0), []crdt.RegionID{"a", "b"}, nil, map[Task]int64{task: 1}, unfinished...); len(got) != 1 {
		t.Fatalf("works %v", got)
	}
	if got := h.tasks(time.Unix(1001, 0), []crdt.RegionID{"a", "b"}, nil, nil); len(got) > 0 {
		t.Fatalf("works %v when it is finished", got)
	}
	f.propose(&catalog.SealLog{Epoch: 1, Seal: catalog.Seal{Log: log}})
	if unfinished = Unfinished(f.shards.State(0)); len(unfinished) > 0 {
		t.Errorf("unfinished though sealed: %v", unfinished)
	}
}

func TestADeadLogOfALivingRegionIsReadFromItsCopy(t *testing.T) {
	f := newFixture(t, "b")
	id := f.apply("")
	f.propose(&shard.AddGeneration{ID: id, Name: "toy", File: jobFile("")})
	dead, other := crdt.Source{Region: "b", Topic: "events"}, crdt.Source{Region: "b", Topic: "events", Partition: 1}
	f.propose(&shard.AddSources{Generation: id, Origin: "b", Sources: []crdt.SourcePoint{
		{Source: dead, Point: crdt.FirstPoint(dead, 0)}, {Source: other, Point: crdt.FirstPoint(other, 0)}}})
	at := takeoverCandidates(f.shards.State(0), nil, func(s crdt.Source) bool { return s == dead })
	h, members := newTakeover("a", time.Minute), []crdt.RegionID{"a", "b"}
	if got := h.tasks(time.Unix(0, 0), members, nil, at); len(got) > 0 {
		t.Errorf("works %v at once", got)
	}
	if got := h.tasks(time.Unix(60, 0), members, nil, at); len(got) != 1 || got[0].Source != dead {
		t.Errorf("works %v after a minute", got)
	}
}

// Of a log that the shards take no more of nothing is worked in its region's place, though that can't be reached: what is refused
// there would hold up the region's other sources.
func TestALogHeldForASealIsNotTakenOver(t *testing.T) {
	f := newFixture(t, "b")
	id := f.apply("")
	f.propose(&shard.AddGeneration{ID: id, Name: "toy", File: jobFile("")})
	held, other := crdt.Source{Region: "b", Topic: "events"}, crdt.Source{Region: "b", Topic: "events", Partition: 1}
	f.propose(&shard.AddSources{Generation: id, Origin: "b", Sources: []crdt.SourcePoint{
		{Source: held, Point: crdt.FirstPoint(held, 0)}, {Source: other, Point: crdt.FirstPoint(other, 0)}}})
	f.propose(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	if at := takeoverCandidates(f.shards.State(0), nil, f.c.o.Unreadable); len(at) != 2 {
		t.Fatalf("orphans: %v", at)
	}
	f.propose(&seals.Freeze{Log: held})
	if at := takeoverCandidates(f.shards.State(0), nil, f.c.o.Unreadable); len(at) != 1 || at[Task{id, other}] != 0 {
		t.Errorf("orphans when one log is held: %v", at)
	}
}

// The copy of a log that was made again may still be that of the old one. Until the region itself has taken a record of the new one
// nothing tells them apart.
func TestANewIncarnationIsNotTakenOverBeforeItsFirstRecord(t *testing.T) {
	f := newFixture(t, "b")
	id := f.apply("")
	f.propose(&shard.AddGeneration{ID: id, Name: "toy", File: jobFile("")})
	source := crdt.Source{Region: "b", Topic: "events", Incarnation: 1}
	first := crdt.FirstPoint(source, 0)
	f.propose(&shard.AddSources{Generation: id, Origin: "b", Sources: []crdt.SourcePoint{{Source: source, Point: first}}})
	f.propose(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	if at := takeoverCandidates(f.shards.State(0), nil, f.c.o.Unreadable); len(at) != 0 {
		t.Errorf("orphans before a record was taken: %v", at)
	}
	to := first.After(0, crdt.Hash{1}, crdt.MinTime, crdt.Counted)
	f.propose(&shard.Advance{Advance: crdt.Advance{Generation: id, Origin: "b", Ranges: []crdt.Range{{Source: source, From: first.Mark(), To: to}}}})
	if at := takeoverCandidates(f.shards.State(0), nil, f.c.o.Unreadable); len(at) != 1 {
		t.Errorf("orphans when one was: %v", at)
	}
}

// Why a copy could not be used is told while its region is lost, and no longer.
func TestAReasonGoesWhenItsRegionIsBack(t *testing.T) {
	f := newFixture(t, "b")
	id := f.apply("")
	f.propose(&shard.AddGeneration{ID: id, Name: "toy", File: jobFile("")})
	source := crdt.Source{Region: "b", Topic: "events"}
	f.propose(&shard.AddSources{Generation: id, Origin: "b", Sources: []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})
	task := Task{id, source}
	f.c.mu.lead = t.Context()
	f.c.mu.reported[task] = SourceStatus{Worker: "w1", Stopped: "no copy", Copied: true}
	for _, away := range [][]crdt.RegionID{{"b"}, nil} {
		f.propose(&shard.Reach{Unreachable: away})
		f.c.assign()
		if reason := f.c.Status(task).Stopped; (reason != "") != (len(away) > 0) {
			t.Errorf("unreachable %v: stopped as %q", away, reason)
		}
	}
}

// What a copy holds of a log that was sealed before is told by the topic in which that went on.
func TestACopyIsOfTheTopicBehindASeal(t *testing.T) {
	f, log := newFixture(t, "b"), crdt.Source{Region: "b", Topic: "events"}
	f.propose(&catalog.SealLog{Epoch: 1, Seal: catalog.Seal{Log: log, TopicID: "again"}})
	for log.Incarnation = range uint32(2) {
		if _, ok, err := f.c.CopyEnd(t.Context(), log); ok != (log.Incarnation == 1) || err != nil {
			t.Errorf("%v: %t, %v", log, ok, err)
		}
	}
}
