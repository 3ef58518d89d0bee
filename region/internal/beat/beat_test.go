package beat

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/income"
)

const replicas = 3

var start = time.Unix(1e9, 0)

// worker takes some commands for each piece of work, and always has more.
type worker struct {
	Pace
	commands, rounds int
	every            time.Duration // the least time between two pieces
	began            time.Time
}

// run lets workers share a budget for a while. Each piece takes a millisecond.
func run(d time.Duration, workers ...*worker) {
	budget := new(Budget)
	budget.SetReplicas(replicas)
	for now := start; now.Before(start.Add(d)); now = now.Add(time.Millisecond) {
		for _, w := range workers {
			w.Budget = budget
			if !w.Next().After(now) && now.Sub(w.began) >= w.every {
				w.began = now
				w.rounds++
				w.Worked(now, now.Add(time.Millisecond), w.commands)
			}
		}
	}
}

func TestWorkWithinTheBudgetNeverWaits(t *testing.T) {
	w := &worker{commands: 10, every: 100 * time.Millisecond}
	if run(time.Minute, w); w.rounds != 600 || !w.Free() {
		t.Errorf("it has %d of 600 rounds, and is free: %v", w.rounds, w.Free())
	}
}

func TestBusyWorkersTogetherKeepToTheBudget(t *testing.T) {
	var workers []*worker
	for range 24 {
		workers = append(workers, &worker{commands: 10})
	}
	run(time.Minute, workers...)
	commands, earned := 0, int(time.Minute/commandPrice)/replicas
	for _, w := range workers {
		commands += w.rounds * w.commands
	}
	if commands < earned*9/10 || commands > earned*11/10 {
		t.Errorf("they take %d commands of a budget of %d", commands, earned)
	}
}

func TestACheapJobGetsAllThatItAsksForBesideADearOne(t *testing.T) {
	cheap, dear := &worker{commands: cheapest, every: 200 * time.Millisecond}, &worker{commands: 60}
	if run(time.Minute, cheap, dear); cheap.rounds < 295 {
		t.Errorf("it has %d of 300 rounds, and the dear one %d", cheap.rounds, dear.rounds)
	}
}

func TestAJobWithinItsPartGetsAllBesideOneWithManyFeeders(t *testing.T) {
	cheap := &worker{Pace: Pace{Job: income.Job{1}}, commands: 4, every: 50 * time.Millisecond}
	workers := []*worker{cheap}
	for range 40 {
		workers = append(workers, &worker{commands: 4})
	}
	run(time.Minute, workers...)
	commands, earned := 0, int(time.Minute/commandPrice)/replicas
	for _, w := range workers {
		commands += w.rounds * w.commands
	}
	if cheap.rounds != 1200 || commands > earned*11/10 {
		t.Errorf("it has %d of 1200 rounds, and all take %d commands of a budget of %d", cheap.rounds, commands, earned)
	}
}

func TestSlowWorkRestsAsLongAsItHasTakenButNoLongerThanASecond(t *testing.T) {
	for took, rest := range map[time.Duration]time.Duration{200 * time.Millisecond: 200 * time.Millisecond, time.Minute: maxRest} {
		var p Pace
		p.Worked(start, start.Add(took), cheapest)
		if got := p.Next().Sub(start.Add(took)); got != rest || p.Free() {
			t.Errorf("after %v it rests for %v, and is free: %v", took, got, p.Free())
		}
	}
}
