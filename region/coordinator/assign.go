package coordinator

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Task is one source of one generation, the unit that is assigned to a worker.
type Task struct {
	Generation crdt.GenerationID
	Source     crdt.Source
}

// CompareTasks orders tasks by generation, then source.
func CompareTasks(a, b Task) int {
	return cmp.Or(slices.Compare(a.Generation[:], b.Generation[:]), crdt.CompareSources(a.Source, b.Source))
}

// Assign spreads tasks over workers. It is a pure function, and the order of tasks and workers does not matter. Each task goes
// to one worker. A task moves only away from a worker that is gone, or from one that has at least two more tasks of its
// generation than another worker. Within this rule, the workers' numbers of tasks per generation, and in total, differ as
// little as possible. Without workers, no task is assigned.
//
// A task listed in among goes to one of the workers listed for it, of which there must be at least one. This overrides the
// rules above.
//
// The assignment is best effort: no result depends on which worker reads a source.
func Assign(tasks []Task, workers []string, now map[Task]string, among map[Task][]string) map[Task]string {
	out := make(map[Task]string, len(tasks))
	if len(workers) == 0 {
		return out
	}
	tasks, workers = slices.Clone(tasks), slices.Clone(workers)
	slices.SortFunc(tasks, CompareTasks)
	slices.Sort(workers)
	total := make(map[string]int, len(workers))
	for from := 0; from < len(tasks); {
		to := from
		for to < len(tasks) && tasks[to].Generation == tasks[from].Generation {
			to++
		}
		assignGeneration(tasks[from:to], workers, now, among, total, out)
		from = to
	}
	return out
}

// assignGeneration assigns the tasks of one generation. total counts each worker's tasks of earlier generations.
func assignGeneration(tasks []Task, workers []string, now map[Task]string, among map[Task][]string, total map[string]int, out map[Task]string) {
	may := func(t Task, w string) bool { return among[t] == nil || slices.Contains(among[t], w) }
	own := make(map[string][]Task, len(workers))
	for _, w := range workers {
		own[w] = nil
	}
	var free []Task
	for _, t := range tasks {
		w, ok := now[t]
		if _, alive := own[w]; ok && alive && may(t, w) {
			own[w] = append(own[w], t)
		} else {
			free = append(free, t)
		}
	}
	// fewer orders workers by their tasks of this generation, then by all their tasks, then by name.
	fewer := func(a, b string) int {
		return cmp.Or(cmp.Compare(len(own[a]), len(own[b])), cmp.Compare(total[a]+len(own[a]), total[b]+len(own[b])),
			cmp.Compare(a, b))
	}
	for _, t := range free {
		allowed := among[t]
		if allowed == nil {
			allowed = workers
		}
		w := slices.MinFunc(allowed, fewer)
		own[w] = append(own[w], t)
	}
	for moveOne(slices.SortedFunc(slices.Values(workers), fewer), own, may) {
	}
	for _, w := range workers {
		total[w] += len(own[w])
		for _, t := range own[w] {
			out[t] = w
		}
	}
}

// moveOne moves one task to a worker that has at least two fewer than its own, and reports whether there was such a task. workers are in the order
// of their numbers of tasks.
func moveOne(workers []string, own map[string][]Task, may func(Task, string) bool) bool {
	for _, most := range slices.Backward(workers) {
		for _, least := range workers {
			if len(own[most])-len(own[least]) < 2 {
				break
			}
			for i, t := range slices.Backward(own[most]) {
				if may(t, least) {
					own[least], own[most] = append(own[least], t), slices.Delete(own[most], i, i+1)
					return true
				}
			}
		}
	}
	return false
}
