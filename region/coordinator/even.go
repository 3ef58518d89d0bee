package coordinator

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// even moves tasks from workers that have many to the one that has fewest, as long as each generation stays as balanced as it is. Otherwise
// a new worker would get nothing of jobs with fewer partitions than there are workers. A worker's tasks of one log move together.
// tasks and workers are sorted.
func even(tasks []Task, workers []string, among map[Task][]string, assigned map[Task]string) {
	total := make(map[string]int, len(workers))
	for _, w := range assigned {
		total[w]++
	}
	workers = slices.Clone(workers)
	fewer := func(a, b string) int { return cmp.Or(cmp.Compare(total[a], total[b]), cmp.Compare(a, b)) }
	if total[slices.MaxFunc(workers, fewer)]-total[slices.MinFunc(workers, fewer)] < 2 {
		return
	}
	h := holdingsOf(tasks, among, assigned)
	for moved := true; moved; {
		slices.SortFunc(workers, fewer)
		moved = false
		for i := len(workers) - 1; i > 0 && !moved; i-- {
			from, to := workers[i], workers[0]
			for _, t := range h.move(from, to, total[from]-total[to]) {
				assigned[t], moved = to, true
				total[from]--
				total[to]++
			}
		}
	}
}

// holdings says what each worker has.
type holdings struct {
	logs   map[string]map[crdt.Source][]Task // by worker and log: the tasks that may go anywhere
	counts map[holding]int                   // of all tasks
}

type holding struct {
	worker     string
	generation crdt.GenerationID
}

func holdingsOf(tasks []Task, among map[Task][]string, assigned map[Task]string) holdings {
	h := holdings{map[string]map[crdt.Source][]Task{}, map[holding]int{}}
	for _, t := range tasks {
		if w := assigned[t]; among[t] == nil {
			h.add(w, t)
		} else {
			h.counts[holding{w, t.Generation}]++
		}
	}
	return h
}

func (h holdings) add(worker string, t Task) {
	if h.logs[worker] == nil {
		h.logs[worker] = map[crdt.Source][]Task{}
	}
	log := registry.LogOf(t.Source)
	h.logs[worker][log] = append(h.logs[worker][log], t)
	h.counts[holding{worker, t.Generation}]++
}

// move moves the tasks of one log, fewer than gap, and returns them. It returns nothing if no log may move.
func (h holdings) move(from, to string, gap int) []Task {
	if gap < 2 {
		return nil
	}
	for _, log := range slices.SortedFunc(maps.Keys(h.logs[from]), crdt.CompareSources) {
		tasks := h.logs[from][log]
		if len(tasks) >= gap || !h.balanced(tasks, from, to) {
			continue
		}
		delete(h.logs[from], log)
		for _, t := range tasks {
			h.counts[holding{from, t.Generation}]--
			h.add(to, t)
		}
		return tasks
	}
	return nil
}

// balanced reports whether no generation is less balanced once tasks have moved.
func (h holdings) balanced(tasks []Task, from, to string) bool {
	moving := map[crdt.GenerationID]int{}
	for _, t := range tasks {
		moving[t.Generation]++
		if h.counts[holding{from, t.Generation}]-h.counts[holding{to, t.Generation}] < moving[t.Generation] {
			return false
		}
	}
	return true
}
