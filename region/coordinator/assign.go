package coordinator

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/region/internal/state/registry"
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
// to one worker. A task moves only away from a worker that is gone, or from one that has at least two more tasks than
// another worker, of its generation or in all. Within this rule, the workers' numbers of tasks per generation, and in total, differ as
// little as possible. Where that leaves a choice, the tasks of a log go to one worker, which fetches it once.
// Without workers, no task is assigned.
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
	s := spread{workers: workers, among: among, number: make(map[string]int, len(workers)), total: make([]int, len(workers)),
		readers: make(map[crdt.Source][]readers)}
	for w, name := range workers {
		s.number[name] = w
	}
	for from := 0; from < len(tasks); {
		to := from
		for to < len(tasks) && tasks[to].Generation == tasks[from].Generation {
			to++
		}
		s.assign(tasks[from:to], now, out)
		from = to
	}
	if !mutant.On("new-workers-stay-idle") {
		even(tasks, workers, among, out)
	}
	return out
}

// spread assigns one generation after the other. Workers are numbered in the order of their names.
type spread struct {
	workers []string
	number  map[string]int
	among   map[Task][]string
	total   []int                     // by worker: its tasks of earlier generations
	readers map[crdt.Source][]readers // by log: who has it in earlier generations
	own     [][]Task                  // by worker: its tasks of this generation
}

// readers is how many tasks of a worker read one log.
type readers struct{ worker, tasks int }

func (s *spread) may(t Task, w int) bool {
	return s.among[t] == nil || slices.Contains(s.among[t], s.workers[w])
}

// assign assigns the tasks of one generation.
func (s *spread) assign(tasks []Task, now, out map[Task]string) {
	s.own = make([][]Task, len(s.workers))
	var free []Task
	for _, t := range tasks {
		if w, alive := s.number[now[t]]; alive && s.may(t, w) {
			s.own[w] = append(s.own[w], t)
		} else {
			free = append(free, t)
		}
	}
	s.place(free)
	for s.moveOne() {
	}
	for w, own := range s.own {
		s.total[w] += len(own)
		for _, t := range own {
			out[t] = s.workers[w]
			log := registry.LogOf(t.Source)
			if i := slices.IndexFunc(s.readers[log], func(r readers) bool { return r.worker == w }); i >= 0 {
				s.readers[log][i].tasks++
			} else {
				s.readers[log] = append(s.readers[log], readers{w, 1})
			}
		}
	}
}

// loads returns the workers' numbers, and an order of them: by their tasks of this generation, then by all their tasks, then by name. The
// order counts more as tasks of this generation too.
func (s *spread) loads(more []int) (all []int, fewer func(a, b int) int) {
	all = make([]int, len(s.workers))
	for w := range all {
		all[w] = w
	}
	return all, func(a, b int) int {
		if d := len(s.own[a]) + more[a] - len(s.own[b]) - more[b]; d != 0 {
			return d
		}
		return cmp.Or(s.total[a]-s.total[b], a-b)
	}
}

// place assigns tasks that have no worker. Balance alone decides how many each worker gets. It then gets those whose logs it reads already.
func (s *spread) place(free []Task) {
	room := make([]int, len(s.workers))
	all, fewer := s.loads(room)
	type match struct {
		task int
		readers
	}
	var places []int // one for each task that may go anywhere
	var matches []match
	placed := make([]bool, len(free))
	for i, t := range free {
		if s.among[t] != nil {
			w := slices.MinFunc(lists.Map(s.among[t], func(name string) int { return s.number[name] }), fewer)
			s.own[w], placed[i] = append(s.own[w], t), true
			continue
		}
		w := slices.MinFunc(all, fewer)
		room[w], places = room[w]+1, append(places, w)
		for _, r := range s.readers[registry.LogOf(t.Source)] {
			matches = append(matches, match{i, r})
		}
	}
	slices.SortStableFunc(matches, func(a, b match) int { return b.tasks - a.tasks })
	for _, m := range matches {
		if w := m.worker; !placed[m.task] && room[w] > 0 && !mutant.On("jobs-of-a-log-are-scattered") {
			s.own[w], room[w], placed[m.task] = append(s.own[w], free[m.task]), room[w]-1, true
		}
	}
	for i, t := range free {
		for ; !placed[i]; places = places[1:] {
			if w := places[0]; room[w] > 0 {
				s.own[w], room[w], placed[i] = append(s.own[w], t), room[w]-1, true
			}
		}
	}
}

// moveOne moves one task to a worker that has at least two fewer than its own, and reports whether there was such a task. Among workers that
// have as few, it prefers one that reads a task's log already.
func (s *spread) moveOne() bool {
	workers, fewer := s.loads(make([]int, len(s.workers)))
	slices.SortFunc(workers, fewer)
	for _, most := range slices.Backward(workers) {
		for _, least := range workers {
			if len(s.own[most])-len(s.own[least]) < 2 {
				break
			}
			to, at, best := least, -1, -1
			for i, t := range slices.Backward(s.own[most]) {
				if best < 0 && s.may(t, least) {
					at, best = i, 0
				}
				for _, r := range s.readers[registry.LogOf(t.Source)] {
					if r.tasks > best && len(s.own[r.worker]) == len(s.own[least]) && s.total[r.worker] <= s.total[least]+1 && s.may(t, r.worker) {
						to, at, best = r.worker, i, r.tasks
					}
				}
			}
			if best >= 0 {
				s.own[to], s.own[most] = append(s.own[to], s.own[most][at]), slices.Delete(s.own[most], at, at+1)
				return true
			}
		}
	}
	return false
}
