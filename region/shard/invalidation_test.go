package shard

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/over"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/seals"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// plantCaches gives each follower of commands an entry for a stage, and returns a function that names those which have lost it.
func (s *oneJob) plantCaches(stage int) (lost func() string) {
	framed := chainJob(s.tb, []byte(`{name: j, retention: 1h, sources: [{topic: t, format: json, time: ts, key: [k]}],
		over: {values: {x: {of: "count()", range: [-20s, 0s]}}}, select: {x: x}}`)).First()
	sliced := chainJob(s.tb, jobFile("{hopping: 10s, every: 1s}")).First()
	id, name, slot := stageID{s.id, stage}, totals.Stage{Generation: s.id, Number: stage}, globalSlot{generation: s.id}
	s.totals.Watch(&totals.Read{Stage: name, Scope: totals.AllKeys, Recurs: true})
	s.sets.of.Put(slot, new(slotSum), 0)
	s.filters.of[id] = rows.NewFilters(sliced, s.AppliedIndex(), nil)
	s.frames.of[framesID{stageID: id}] = over.NewFrameCache(framed, s.AppliedIndex(), nil)
	s.endings.of[id] = new(calendar)
	tap := &Tap{m: s.Machine, generation: s.id}
	s.mu.taps = append(s.mu.taps, tap)
	return func() string {
		var names []string
		for _, c := range []struct {
			name string
			kept bool
		}{
			{"totals", s.totals.Watches(name, totals.AllKeys)}, {"sets", s.sets.of.Peek(slot) != nil}, {"filters", s.filters.of[id] != nil},
			{"frames", s.frames.of[framesID{stageID: id}] != nil}, {"calendar", s.endings.of[id] != nil}, {"tap", !tap.missed},
		} {
			if !c.kept {
				names = append(names, c.name)
			}
		}
		return strings.Join(names, " ")
	}
}

func TestEachWayOfInvalidationReachesTheCachesThatItConcerns(t *testing.T) {
	const replaced = "totals sets filters frames calendar"
	windows, expiring := jobFile("{tumbling: 10ms}"), jobFile("{global: true}", "ttl: 12s")
	staged := []byte(`{name: j, retention: 1h, sources: [{stage: in}], select: {n: n}, stages: {in: {
		sources: [{topic: events, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1s}}}}`)
	for _, c := range []struct {
		way   string
		file  []byte
		stage int
		do    func(s *oneJob)
		lost  string
	}{
		{"an advance", windows, 0, func(s *oneJob) { s.advance("a", 50, nil) }, ""},
		{"a horizon", windows, 0, func(s *oneJob) { s.must(&Horizon{Generation: s.id, H: 10}) }, ""},
		{"a staged copy that is given up", windows, 0, func(s *oneJob) {
			s.must(&StagingBegin{Generation: s.id, Origin: "b"})
			s.must(&StagingBegin{Generation: s.id, Origin: "b"})
		}, ""},
		{"an install", windows, 0, func(s *oneJob) { s.install("b", 50, nil) }, replaced + " tap"},
		{"a seal that discards an origin", windows, 0, func(s *oneJob) {
			log := sourceOf("a", 0)
			end := catalog.SealedAt{Generation: s.id, SourcePoint: crdt.SourcePoint{Source: log, Point: crdt.FirstPoint(log, 0)}}
			s.advance("a", 50, nil)
			s.must(&seals.Tell{At: catalog.GenerationOf(1, 9), Seals: []catalog.Seal{{Log: log, TopicID: "another", Ends: []catalog.SealedAt{end}}}})
		}, replaced + " tap"},
		{"another plan", windows, 0, func(s *oneJob) {
			s.must(&UpdateGeneration{ID: s.id, File: jobFile("{tumbling: 10ms}", withSink), Meaning: s.State().Generation(s.id).Meaning})
		}, replaced},
		{"dropped edges", staged, 1, func(s *oneJob) {
			s.must(&ownedlog.Rejoin{Revision: s.State().Ownership().Revision, As: 3, Incarnation: 3})
		}, replaced},
		{"shelving", windows, 0, func(s *oneJob) {
			s.must(&catalog.TellLineages{At: catalog.GenerationOf(1, 9), Shelved: []crdt.GenerationID{s.id}})
		}, replaced},
		{"deletion", windows, 0, func(s *oneJob) { s.must(&DropGeneration{ID: s.id}) }, replaced},
		{"a hide", expiring, 0, func(s *oneJob) { s.must(&Hide{s.id, 999}) }, "totals calendar"},
		{"a restore", windows, 0, func(s *oneJob) {
			if err := s.reload(); err != nil {
				s.tb.Fatal(err)
			}
		}, replaced + " tap"},
	} {
		t.Run(c.way, func(t *testing.T) {
			s := newOneJob(t, c.file)
			lost := s.plantCaches(c.stage)
			if c.do(s); lost() != c.lost {
				t.Errorf("lost %q, want %q", lost(), c.lost)
			}
		})
	}
}

// A seam or a resumed sink changes rows, and no slot.
func TestARewindEndsOnlyTheFramesAndTapsOfItsStage(t *testing.T) {
	for stage, want := range []string{"frames tap", ""} {
		s := newOneJob(t, jobFile("{tumbling: 10ms}"))
		lost, next := s.plantCaches(0), *s.State()
		next.Index++
		change := &Change{touched: []touched{{stage: stageID{s.id, stage}, all: true}}}
		v := newInvalidation(s.State(), &next, new(Writes), change)
		s.noteTotals(&v, nil)
		s.sets.note(&v)
		s.filters.note(&v)
		s.frames.note(&v)
		s.endings.note(&v, change)
		if err := s.mu.taps[0].note(&v); err != nil || lost() != want {
			t.Errorf("a rewind of stage %d: %v, lost %q, want %q", stage, err, lost(), want)
		}
	}
}
