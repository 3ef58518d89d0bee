package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

func task(generation, partition int) Task {
	return Task{crdt.GenerationID{15: byte(generation)}, crdt.Source{Region: "r", Topic: "t", Partition: int32(partition)}}
}

func TestAssignKeepsBalanceAndPlaces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var tasks []Task
		for g := range rapid.IntRange(1, 3).Draw(t, "generations") {
			for p := range rapid.IntRange(0, 9).Draw(t, "partitions") {
				tasks = append(tasks, task(g, p))
			}
		}
		workers := func(label string) []string {
			var out []string
			for i := range 4 {
				if rapid.Bool().Draw(t, fmt.Sprint(label, i)) {
					out = append(out, fmt.Sprint("w", i))
				}
			}
			return out
		}
		before := workers("before ")
		first := Assign(tasks, before, nil, nil)
		after := workers("after ")
		second := Assign(rapid.Permutation(tasks).Draw(t, "order"), rapid.Permutation(after).Draw(t, "workers"), first, nil)
		if len(after) == 0 {
			if len(second) != 0 {
				t.Fatalf("assigned %v to nobody", second)
			}
			return
		}
		count := map[crdt.GenerationID]map[string]int{}
		for _, x := range tasks {
			w, ok := second[x]
			if !ok {
				t.Fatalf("%v is assigned to nobody", x)
			}
			if count[x.Generation] == nil {
				count[x.Generation] = map[string]int{}
			}
			count[x.Generation][w]++
		}
		for g, of := range count {
			least, most := len(tasks), 0
			for _, w := range after {
				least, most = min(least, of[w]), max(most, of[w])
			}
			if most-least > 1 {
				t.Fatalf("generation %x: from %d to %d sources a worker", g, least, most)
			}
		}
		if again := Assign(tasks, after, second, nil); !maps.Equal(again, second) {
			t.Fatalf("a second call moved sources: %v, then %v", second, again)
		}
	})
}

func TestAssignMovesOnlyWhatALostWorkerHad(t *testing.T) {
	var tasks []Task
	for p := range 6 {
		tasks = append(tasks, task(1, p))
	}
	first := Assign(tasks, []string{"a", "b", "c"}, nil, nil)
	second := Assign(tasks, []string{"a", "b"}, first, nil)
	for _, x := range tasks {
		if first[x] != "c" && second[x] != first[x] {
			t.Errorf("%v moved from %s to %s though its worker lives", x.Source, first[x], second[x])
		}
	}
}

// fetches counts the workers that read each log, over all logs.
func fetches(assigned map[Task]string) int {
	type fetch struct {
		log    crdt.Source
		worker string
	}
	all := map[fetch]bool{}
	for t, w := range assigned {
		all[fetch{t.Source, w}] = true
	}
	return len(all)
}

func TestTheJobsOfALogGoToOneWorkerWhereBalanceAllows(t *testing.T) {
	const jobs, partitions = 30, 13
	workers := []string{"a", "b", "c", "d"}
	var tasks []Task
	var assigned map[Task]string
	look := func(when string, most int) {
		t.Helper()
		assigned = Assign(tasks, workers, assigned, nil)
		load := map[string]int{}
		for _, w := range assigned {
			load[w]++
		}
		loads := slices.Collect(maps.Values(load))
		if n := fetches(assigned); n > most || slices.Max(loads) > slices.Min(loads)*11/10 {
			t.Errorf("%s: %d logs are fetched %d times, and the workers have %v", when, partitions, n, load)
		}
	}
	for g := range jobs {
		for p := range partitions {
			tasks = append(tasks, task(g, p))
		}
		assigned = Assign(tasks, workers, assigned, nil)
	}
	look("job by job", partitions+len(workers)) // what is left over goes round
	workers = workers[1:]
	look("without a worker", 2*partitions)
	workers = append(workers, "e", "f")
	for g := jobs; g < 2*jobs; g++ {
		for p := range partitions {
			tasks = append(tasks, task(g, p))
		}
	}
	look("with more workers and jobs", 2*partitions+len(workers))
}

func TestNewWorkersGetTheirShareOfManyJobsOnFewPartitions(t *testing.T) {
	all := []string{"a", "b", "c", "d", "e", "f"}
	for _, have := range [][]string{nil, all, all[:5]} { // the workers that have the jobs' function
		var tasks []Task
		for i := range 20 * 3 {
			tasks = append(tasks, task(i/3, i%3))
		}
		var assigned map[Task]string
		for _, n := range []int{3, 4, 6, 3} {
			able, among, load := n, map[Task][]string{}, map[string]int{}
			for _, x := range tasks {
				if have != nil {
					able = min(n, len(have))
					among[x] = have[:able]
				}
			}
			assigned = Assign(tasks, all[:n], assigned, among)
			for _, w := range assigned {
				load[w]++
			}
			if loads := slices.Sorted(maps.Values(load)); len(loads) != able || loads[able-1]-loads[0] > 2 {
				t.Errorf("%d workers, with the function on %v: %v", n, have, load)
			}
			if got := fetches(assigned); have == nil && got > 2*n+3 {
				t.Errorf("%d workers fetch 3 logs %d times", n, got)
			}
			if !maps.Equal(Assign(tasks, all[:n], assigned, among), assigned) {
				t.Errorf("tasks move among %d workers although nothing has changed", n)
			}
		}
	}
}

// BenchmarkASecondWorkerTakesHalf has the most moves for each worker.
func BenchmarkASecondWorkerTakesHalf(b *testing.B) {
	var tasks []Task
	for i := range 3 * 5000 {
		tasks = append(tasks, task(i/5000, i%5000))
	}
	alone := Assign(tasks, []string{"a"}, nil, nil)
	for b.Loop() {
		Assign(tasks, []string{"a", "b"}, alone, nil)
	}
}
