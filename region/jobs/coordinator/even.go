package coordinator

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// tolerance says by which part of its tasks a worker must be ahead of another before the jobs of a log part. They then fetch it twice.
const tolerance = 8

// even moves tasks from workers that have many to those that have few, as long as each generation stays as balanced as it is. Otherwise
// a new worker would get nothing of jobs with fewer partitions than there are workers. tasks and workers are sorted.
func even(tasks []Task, workers []string, among map[Task][]string, assigned map[Task]string) {
	h := holdings{assigned, make(map[string]int, len(workers)), map[string]map[crdt.Source][]Task{}, map[holding]int{}}
	for _, w := range assigned {
		h.total[w]++
	}
	if h.total[slices.MaxFunc(workers, h.fewer)]-h.total[slices.MinFunc(workers, h.fewer)] < 2 {
		return
	}
	var bound []Task
	for _, t := range tasks {
		h.counts[holding{assigned[t], t.Generation}]++
		if among[t] == nil {
			h.list(assigned[t], t)
		} else {
			bound = append(bound, t)
		}
	}
	workers = slices.Clone(workers)
	for h.moveLog(workers) || h.moveBound(bound, among) {
	}
}

// holdings says what each worker has.
type holdings struct {
	assigned map[Task]string
	total    map[string]int
	logs     map[string]map[crdt.Source][]Task // by worker and log: the tasks that may go anywhere
	counts   map[holding]int                   // of all tasks
}

type holding struct {
	worker     string
	generation crdt.GenerationID
}

func (h holdings) fewer(a, b string) int { return cmp.Or(h.total[a]-h.total[b], cmp.Compare(a, b)) }

func (h holdings) list(worker string, t Task) {
	if h.logs[worker] == nil {
		h.logs[worker] = map[crdt.Source][]Task{}
	}
	log := catalog.LogOf(t.Source)
	h.logs[worker][log] = append(h.logs[worker][log], t)
}

// ahead returns how many more tasks of a task's generation its worker has than another one.
func (h holdings) ahead(t Task, of string) int {
	return h.counts[holding{h.assigned[t], t.Generation}] - h.counts[holding{of, t.Generation}]
}

func (h holdings) move(t Task, to string) {
	from := h.assigned[t]
	h.assigned[t] = to
	h.total[from]--
	h.total[to]++
	h.counts[holding{from, t.Generation}]--
	h.counts[holding{to, t.Generation}]++
}

// moveLog moves tasks of one log to the worker that has fewest, and reports whether it did. It sorts workers.
func (h holdings) moveLog(workers []string) bool {
	slices.SortFunc(workers, h.fewer)
	to := workers[0]
	for _, from := range slices.Backward(workers) {
		gap := h.total[from] - h.total[to]
		if gap < 2 {
			break
		}
		logs := slices.SortedFunc(maps.Keys(h.logs[from]), crdt.CompareSources)
		for _, log := range logs {
			if tasks := h.logs[from][log]; len(tasks) < gap && len(h.movable(tasks, to)) == len(tasks) {
				h.hand(tasks, log, from, to)
				return true
			}
		}
		if gap*tolerance <= h.total[from] {
			continue
		}
		slices.SortStableFunc(logs, func(a, b crdt.Source) int { return len(h.logs[to][b]) - len(h.logs[to][a]) })
		for _, log := range logs {
			if tasks := h.movable(h.logs[from][log], to); len(tasks) > 0 {
				h.hand(tasks[:min(len(tasks), gap/2)], log, from, to)
				return true
			}
		}
	}
	return false
}

// movable returns those of one worker's tasks that can go to another together, and leave no generation less balanced.
func (h holdings) movable(tasks []Task, to string) (out []Task) {
	moving := map[crdt.GenerationID]int{}
	for _, t := range tasks {
		if moving[t.Generation] < h.ahead(t, to) {
			moving[t.Generation]++
			out = append(out, t)
		}
	}
	return out
}

// hand moves tasks of a log that may go anywhere.
func (h holdings) hand(tasks []Task, log crdt.Source, from, to string) {
	for _, t := range tasks {
		h.move(t, to)
		h.list(to, t)
	}
	h.logs[from][log] = slices.DeleteFunc(h.logs[from][log], func(t Task) bool { return h.assigned[t] != from })
	if len(h.logs[from][log]) == 0 {
		delete(h.logs[from], log)
	}
}

// moveBound moves tasks that may go only to some workers, each by itself, and reports whether it moved any.
func (h holdings) moveBound(tasks []Task, among map[Task][]string) (moved bool) {
	for _, t := range tasks {
		from := h.assigned[t]
		to := from
		for _, w := range among[t] {
			if h.fewer(w, to) < 0 && h.ahead(t, w) > 0 {
				to = w
			}
		}
		if h.total[from]-h.total[to] >= 2 {
			h.move(t, to)
			moved = true
		}
	}
	return moved
}
