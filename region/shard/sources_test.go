package shard

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// checkList fails unless a list has the sources of a model, and their times.
func checkList(t *rapid.T, l *sourceList, model map[crdt.Source]SourceState) {
	var want, got []SourceState
	times, near := noTimes, place{}
	for _, s := range slices.SortedFunc(maps.Keys(model), crdt.CompareSources) {
		st, next := model[s], s
		next.Incarnation++
		_, st.superseded = model[next]
		if !st.superseded {
			times.all, times.least, times.most = times.all+1, min(times.least, st.Point.Watermark), max(times.most, st.Point.Watermark)
		}
		if !st.superseded && !st.Idle {
			times.awake, times.leastNow = times.awake+1, min(times.leastNow, st.Point.Watermark)
		}
		var found *SourceState
		if found, near = l.find(&s, near); found == nil || found.Source != s {
			t.Fatalf("%v is found as %+v", s, found)
		}
		want = append(want, st)
	}
	for st := range l.all() {
		got = append(got, *st)
	}
	same := slices.EqualFunc(got, want, func(a, b SourceState) bool {
		return a.Source == b.Source && a.Point == b.Point && a.Idle == b.Idle && a.superseded == b.superseded
	})
	if !same || l.count != len(want) || l.times() != times {
		t.Fatalf("%d sources with times %+v, want %d with %+v; the same: %t", l.count, l.times(), len(want), times, same)
	}
}

func TestEveryEditionOfTheSourcesKeepsWhatItHad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		editions, models := []sourceList{{}}, []map[crdt.Source]SourceState{{}}
		for range 4 {
			l, model, near := editions[len(editions)-1].clone(), maps.Clone(models[len(models)-1]), place{}
			for range rapid.IntRange(0, 2*pageSources).Draw(t, "changes") {
				n := rapid.IntRange(0, 255).Draw(t, "source")
				st := SourceState{Source: crdt.Source{Topic: []string{"x", "y"}[n&1], Incarnation: uint32(n >> 1 & 1), Partition: int32(n >> 2)},
					Point: crdt.Point{Watermark: rapid.Int64().Draw(t, "watermark")}, Idle: rapid.Bool().Draw(t, "idle")}
				model[st.Source], near = st, l.put(st, near)
			}
			l.seal()
			editions, models = append(editions, l), append(models, model)
		}
		for i := range editions {
			checkList(t, &editions[i], models[i])
		}
	})
}

func TestAChangeOfOneSourceCopiesOnePage(t *testing.T) {
	var l sourceList
	for p := range int32(512) {
		l.put(SourceState{Source: sourceOf("a", p)}, place{})
	}
	l.seal()
	next := l.clone()
	next.put(SourceState{Source: sourceOf("a", 100), Idle: true}, place{})
	copied := slices.DeleteFunc(slices.Clone(next.pages), func(p *page) bool { return slices.Contains(l.pages, p) })
	if len(copied) != 1 || len(copied[0].sources) > pageSources {
		t.Errorf("%d of %d pages were copied", len(copied), len(next.pages))
	}
}
