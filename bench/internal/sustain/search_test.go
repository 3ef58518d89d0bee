package sustain

import (
	"strings"
	"testing"
	"time"
)

const (
	ms       = time.Millisecond
	stepTime = 4 * time.Second
)

// queue returns the steps of an engine that answers so many events a second, after a delay.
func queue(capacity float64, delay time.Duration) func(rate float64) Step {
	return func(rate float64) Step {
		latencies := make([]time.Duration, 100)
		for i := range latencies {
			latencies[i] = delay + time.Duration(max(0, rate/capacity-1)*float64(stepTime)*float64(i)/100)
		}
		step := Step{Rate: rate, Throughput: min(rate, capacity), Took: stepTime}
		step.P99, step.Growth = summarize(latencies)
		return step
	}
}

func search(rate float64, budget time.Duration, try func(rate float64) Step) (s Search) {
	for more := true; more; rate, more = s.Next(budget) {
		s = append(s, try(rate))
	}
	return s
}

func TestAGrowingLagIsNotSustainedEvenWithinTheBound(t *testing.T) {
	step := queue(1000, 100*ms)(1100)
	if step.P99 >= bound || step.Sustained() {
		t.Error(step)
	}
}

func TestOneSlowEventInAHundredIsSustainedAndTwoAreNot(t *testing.T) {
	latencies := make([]time.Duration, 100)
	for i, want := range []bool{true, false} {
		latencies[50+i] = bound
		var step Step
		step.P99, step.Growth = summarize(latencies)
		if step.Sustained() != want {
			t.Errorf("with %d slow events: %s", i+1, step)
		}
	}
}

func TestASearchFindsTheCapacityFromAPoorStart(t *testing.T) {
	const capacity = 50_000
	for _, first := range []float64{5000, 30_000, 49_000, 70_000, 500_000} {
		s := search(first, time.Hour, queue(capacity, 200*ms))
		best, failed := s.Bracket()
		if best.Rate < capacity/precision || best.Rate > capacity*1.08 || failed.Rate > precision*best.Rate || len(s) > 9 {
			t.Errorf("from %.0f: %v", first, s)
		}
	}
}

func TestASearchWithoutBudgetDescendsToANarrowBracket(t *testing.T) {
	const capacity = 5000
	for _, first := range []float64{6000, 10_000, 30_000, 100_000} {
		s := search(first, 0, queue(capacity, 200*ms))
		if best, failed := s.Bracket(); best.Rate < capacity/precision || failed.Rate > wide*best.Rate || len(s) > 5 {
			t.Errorf("from %.0f: %v", first, s)
		}
	}
}

func TestASearchRecoversFromOneStall(t *testing.T) {
	stalls := true
	s := search(10_000, time.Hour, func(rate float64) Step {
		step := queue(50_000, 200*ms)(rate)
		step.Abandoned, stalls = stalls, false
		return step
	})
	if best, _ := s.Bracket(); best.Rate < 45_000 {
		t.Error(s)
	}
}

func TestASearchEnds(t *testing.T) {
	for _, c := range []struct {
		name   string
		try    func(float64) Step
		budget time.Duration
		steps  int
		cells  string
	}{
		{"at its budget", queue(1700, 200*ms), 3 * stepTime, 3, "1700 2000"},
		{"two steps later with a wide bracket", queue(1600, 200*ms), 2 * stepTime, 4, "1600 1760"},
		{"at twice its budget without a failure", queue(1e9, 200*ms), 2 * stepTime, 4, "8000 not reached"},
		{"at the least rate", queue(1e9, bound), stepTime, 5, "none 250"},
	} {
		s := search(1000, c.budget, c.try)
		if len(s) != c.steps || strings.Join(s.Cells()[:2], " ") != c.cells {
			t.Errorf("%s: %v", c.name, s)
		}
	}
}

func TestTheReportDescribesTheBestSustainedStep(t *testing.T) {
	s := Search{{Rate: 20_000, P99: 400 * ms, Cores: 0.5}, {Rate: 30_000, P99: bound, Cores: 2}}
	const want = "| a | b | 20000 | 30000 | 400 | 0.50 | 25.0 | 40000 |\n"
	if got := Table(SearchColumns).Line("a", "b", s.Cells()); got != want {
		t.Errorf("got %swant %s", got, want)
	}
}
