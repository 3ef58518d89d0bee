package feeding

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

func TestJobsTakeTurnsInTheMemoryHoweverManyRoundsEachHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory(1<<20, nil)
		ctx, cancel := context.WithCancel(t.Context())
		ask := func(job byte) *turn {
			x := &turn{of: m, job: crdt.GenerationID{job}}
			go func() { _ = x.take(ctx, func() {}) }() // it fails only at the end
			synctest.Wait()
			return x
		}
		var busy []*turn
		for range 3 * leastTurns {
			busy = append(busy, ask(1))
		}
		if reserved(m) != m.most || !busy[leastTurns].lacks() || busy[0].isOwed() {
			t.Fatalf("one job holds %d of %d bytes", reserved(m), m.most)
		}
		other := ask(2)
		if !other.lacks() || !busy[0].isOwed() {
			t.Fatal("the second job is not the next to wait for")
		}
		go func() { _ = busy[0].take(ctx, func() {}) }() // the same
		synctest.Wait()
		if other.lacks() || other.isOwed() {
			t.Fatal("the second job waits behind the first one's rounds")
		}
		other.end()
		synctest.Wait()
		if busy[0].lacks() {
			t.Error("the round that was interrupted does not go on first")
		}
		cancel()
		synctest.Wait()
		for _, x := range busy {
			x.end()
		}
		if reserved(m) != 0 || len(m.jobs) != 0 {
			t.Errorf("%d bytes of %d jobs are left", reserved(m), len(m.jobs))
		}
	})
}

// withMemory has a region's feeders take turns in a Memory.
func (r *region) withMemory(m *Memory) {
	for _, feeders := range r.feeders {
		for _, f := range feeders {
			f.turn.of = m
		}
	}
}

func TestALargeRoundWaitsForItsTurnAndASmallOneDoesNot(t *testing.T) {
	r, m := filled(t, fileOf(table, sums), usualLimits), NewMemory(1<<20, nil)
	r.withMemory(m)
	var others [leastTurns]turn
	for i := range others {
		others[i].of = m
		r.must(others[i].take(t.Context(), func() {}))
	}
	r.put(0, 2000, 1, 0, 5)
	r.pass(time.Minute)
	r.check()

	for k := range 10 * fewMarks {
		r.put(0, 3000, k%60, k, k)
		r.put(0, 3000, k, 0, k)
	}
	r.flush()
	ended, end := context.WithCancel(t.Context())
	end()
	f := r.feeders[0][0]
	if _, err := f.step(ended, f.in(r.machines[0].State()), r.now); err == nil || m.Waits() != 1 {
		t.Errorf("a large round has waited %d times in a full memory: %v", m.Waits(), err)
	}
	for i := range others {
		others[i].end()
	}
	r.pass(time.Minute)
	if r.check(); reserved(m) != 0 {
		t.Errorf("idle feeders hold %d bytes", reserved(m))
	}
}

func TestAJobsFeedersAreWokenOnlyByItsOwnChanges(t *testing.T) {
	r := filled(t, fileOf(table, sums), usualLimits)
	other := r.beside(fileOf(table, sums))
	changes := r.feeders[0][0].changes
	_, changed := changes.watch(r.id)
	woken := func() bool {
		changes.watch(r.id)
		select {
		case <-changed:
			return true
		default:
			return false
		}
	}
	for k := range 60 {
		other.put(0, 2000, k, 0, 1)
	}
	if other.flush(); woken() {
		t.Error("another job's records wake them")
	}
	if r.apply(0, &shard.DropGeneration{ID: r.id}); !woken() {
		t.Error("the end of their job does not wake them")
	}
}

// reserved returns the bytes that rounds hold.
func reserved(m *Memory) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}
