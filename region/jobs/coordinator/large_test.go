package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
)

// Workers grow from 100 to 200, one of them is lost and comes back, and 50 leave. Little more than the share of those that come or go may move.
func TestFiveThousandPartitionsFollowTwoHundredWorkers(t *testing.T) {
	long.Test(t, "it simulates 200 nodes")
	for _, x := range []struct{ topics, jobs int }{{1, 1}, {100, 1}, {50, 3}} { // jobs of each topic
		t.Run(fmt.Sprint(x.topics, " topics with ", x.jobs, " jobs"), func(t *testing.T) {
			var tasks []Task
			for job := range x.topics * x.jobs {
				for p := range 5000 / x.topics {
					tasks = append(tasks, Task{crdt.GenerationID{15: byte(job)}, crdt.Source{Region: "r", Topic: fmt.Sprint(job / x.jobs), Partition: int32(p)}})
				}
			}
			var now map[Task]string
			before := 0
			for _, n := range []int{100, 199, 200, 199, 200, 150} {
				var workers []string
				load := map[string]int{}
				for i := range n {
					workers, load[fmt.Sprint("w", i)] = append(workers, fmt.Sprint("w", i)), 0
				}
				next, moves, share := Assign(tasks, workers, now, nil), 0, 0
				fetches := map[string]bool{}
				for _, task := range tasks {
					load[next[task]]++
					fetches[fmt.Sprint(next[task], task.Source)] = true
					if now[task] != next[task] {
						moves++
					}
					if _, stays := load[now[task]]; !stays || slices.Index(workers, next[task]) >= before {
						share++
					}
				}
				loads := slices.Sorted(maps.Values(load))
				t.Logf("%d workers have %d to %d tasks after %d moves, for a share of %d; %d fetches", n, loads[0], loads[n-1], moves, share, len(fetches))
				most, fetched := share, 5000
				if n < before { // balance decides where the tasks of a worker go, so the jobs of its logs may part
					most, fetched = share+share/2, 5000+share/x.jobs*(x.jobs-1)
				}
				if len(load) != n || loads[n-1]-loads[0] > x.jobs || moves > most || len(fetches) > fetched {
					t.Errorf("%d workers are out of balance, or too much has moved, or partitions are fetched twice", n)
				}
				if !maps.Equal(Assign(tasks, workers, next, nil), next) {
					t.Errorf("tasks move among %d workers although nothing has changed", n)
				}
				now, before = next, n
			}
		})
	}
}
