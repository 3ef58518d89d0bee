package meter

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkAddsUpAndTheLongestWaitCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, key := New(), Key{Stage: 1}
		stuck, brief := m.Task(key), m.Task(key)
		m.Task(Key{Stage: 2}) // it stays idle
		stuck.Set(Feed)
		brief.Set(Feed)
		<-time.After(time.Second)
		stuck.Set(Blocked)
		brief.Set(Blocked)
		<-time.After(time.Second)
		brief.Close()
		m.Add(key, Apply, time.Second)
		<-time.After(2 * time.Second)
		want := Times{Blocked: 3 * time.Second, Feed: 2 * time.Second, Apply: time.Second}
		if got := m.Drain(); len(got) != 1 || *got[key] != want {
			t.Errorf("%d keys with %v; want %v", len(got), got[key], want)
		}
		<-time.After(time.Second)
		if got := m.Drain()[key]; got == nil || *got != (Times{Blocked: time.Second}) {
			t.Errorf("a wait that goes on counts as %v", got)
		}
	})
}

func BenchmarkSet(b *testing.B) {
	task := New().Task(Key{})
	for b.Loop() {
		task.Set(Read)
		task.Set(Idle)
	}
}
