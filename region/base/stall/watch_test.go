package stall

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// partition returns a source of one queue that is due.
func partition(p int32, done, due int64) Observation {
	return Observation{Part: Part{Work: Work{Kind: Source, Subject: "t"}, Source: crdt.Source{Region: "a", Topic: "t", Partition: p}},
		Done: done, Due: due, Queue: "worker"}
}

// firstStall looks once a second, for an hour at most. It returns the first second with a stall, or -1.
func firstStall(at func(second int64) []Observation) (int64, []Stall) {
	w := &Watch{After: 25 * time.Second}
	for second := range int64(3600) {
		if stalls := w.Look(time.Unix(second, 0), at(second)); len(stalls) > 0 {
			return second, stalls
		}
	}
	return -1, nil
}

func TestWorkStallsOnlyIfItIsDueAndDoesNotMove(t *testing.T) {
	one := func(change func(s *Observation, second int64)) func(int64) []Observation {
		return func(second int64) []Observation {
			s := partition(0, 5, 1<<40)
			change(&s, second)
			return []Observation{s}
		}
	}
	for _, c := range []struct {
		name string
		at   func(second int64) []Observation
		want int64
	}{
		{"nothing is due", func(int64) []Observation { return nil }, -1},
		{"it hangs without an error", one(func(*Observation, int64) {}), 25},
		{"more becomes due meanwhile", one(func(s *Observation, second int64) { s.Due += second }), 25},
		{"it is slow", one(func(s *Observation, second int64) { s.Done = second / 24 }), -1},
		{"it is slow and has errors", one(func(s *Observation, second int64) { s.Done, s.Cause, s.Fails = second/24, "busy", true }), -1},
		{"it moves, then hangs", one(func(s *Observation, second int64) { s.Done = min(second, 100) }), 125},
		{"it goes back and forth", one(func(s *Observation, second int64) { s.Done = second % 2 }), 26},
		{"one long batch moves", one(func(s *Observation, second int64) { s.Steps = second / 10 }), -1},
		{"each try fails at the same step", one(func(s *Observation, second int64) { s.Steps = second % 5 }), 29},
		{"short batches follow a long one", one(func(s *Observation, second int64) { s.Done, s.Steps = second/600, second%600 }), -1},
		{"its job lets it rest", one(func(s *Observation, _ int64) { s.Pace = 10 * time.Minute }), 625},
		{"it is due now and then", func(second int64) []Observation { return []Observation{partition(0, 5, 6)}[:min(second%20, 1)] }, -1},
		{"newer work overtakes it", func(second int64) []Observation {
			return []Observation{partition(0, 5, 9), partition(1, second, second+1)}
		}, 26},
		{"it waits behind older work, which ends", func(second int64) []Observation {
			return []Observation{partition(0, 5, 9), partition(1, second, max(100, second+1))}
		}, 125},
		{"it waits behind older work without end", func(second int64) []Observation {
			return []Observation{partition(0, 5, 9), partition(1, second, 1<<40)}
		}, 300},
		{"it fails beside older work", func(second int64) []Observation {
			s := partition(0, 5, 9)
			s.Fails = true
			return []Observation{s, partition(1, second, 1<<40)}
		}, 25},
		{"another queue moves", func(second int64) []Observation {
			s := partition(1, second, 1<<40)
			s.Queue = "another worker"
			return []Observation{partition(0, 5, 9), s}
		}, 25},
		{"partitions finish one by one", func(second int64) (list []Observation) {
			for p := second / 2; p < 100; p++ {
				list = append(list, partition(int32(p), 0, 9))
			}
			return list
		}, -1},
	} {
		if got, stalls := firstStall(c.at); got != c.want {
			t.Errorf("%s: the first stall is at second %d, want %d: %+v", c.name, got, c.want, stalls)
		}
	}
}

func TestManySourcesMakeOneStallThatEndsWhenTheyMove(t *testing.T) {
	w := &Watch{After: 25 * time.Second}
	var observations []Observation
	for p := range int32(1400) {
		observations = append(observations, partition(p, 5, 9))
	}
	observations[700].Cause = "no worker reads it"
	w.Look(time.Unix(0, 0), observations[700:701])
	w.Look(time.Unix(5, 0), observations)
	want := []Stall{{Work: observations[0].Work, Sources: 1400, For: 30 * time.Second, What: "a/t/700 is at offset 5 of 9", Cause: "no worker reads it"}}
	if got := w.Look(time.Unix(30, 0), observations); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := w.Look(time.Unix(35, 0), nil); len(got) > 0 || len(w.due) > 0 {
		t.Errorf("with nothing due there are %d stalls and %d memories", len(got), len(w.due))
	}
}

func TestATryCountsOnlyBeyondEarlierTries(t *testing.T) {
	var s Steps
	for _, try := range []struct{ piece, steps, want int }{{1, 3, 3}, {1, 2, 3}, {1, 3, 3}, {1, 4, 4}, {2, 1, 5}} {
		s.Begin(uint64(try.piece))
		for range try.steps {
			s.Step()
		}
		if got := s.Total(); got != int64(try.want) {
			t.Errorf("after %+v the total is %d", try, got)
		}
	}
}

func TestTheStallsOfShardsMergeAndKeepAKnownCause(t *testing.T) {
	var got []string
	for _, s := range Merge([]*watershedv1.Stall{
		{Kind: "source", Subject: "t", Sources: 3, ForMs: 1},
		{Kind: "rows", Subject: "kafka", Shards: []uint32{7}, ForMs: 90, Due: "a"},
		{Kind: "rows", Subject: "files x", Shards: []uint32{7}, ForMs: 10},
		{Kind: "rows", Subject: "kafka", Shards: []uint32{9}, ForMs: 40, Due: "b", Cause: "refused"},
		{Kind: "rows", Subject: "kafka", Shards: []uint32{2}, ForMs: 30, Due: "c", Cause: "reset"},
	}) {
		got = append(got, fmt.Sprintf("%s %s %v %d %s/%s", s.Kind, s.Subject, s.Shards, s.ForMs, s.Due, s.Cause))
	}
	if want := []string{"rows files x [7] 10 /", "rows kafka [2 7 9] 90 b/refused", "source t [] 1 /"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
