package coordinator

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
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
	even(tasks, workers, among, out)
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
	for s.balanceBound() || s.balance() {
	}
	for w, own := range s.own {
		s.total[w] += len(own)
		for _, t := range own {
			out[t] = s.workers[w]
			log := catalog.LogOf(t.Source)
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
			w := s.least(t, fewer)
			s.own[w], placed[i] = append(s.own[w], t), true
			continue
		}
		w := slices.MinFunc(all, fewer)
		room[w], places = room[w]+1, append(places, w)
		for _, r := range s.readers[catalog.LogOf(t.Source)] {
			matches = append(matches, match{i, r})
		}
	}
	slices.SortStableFunc(matches, func(a, b match) int { return b.tasks - a.tasks })
	for _, m := range matches {
		if w := m.worker; !placed[m.task] && room[w] > 0 {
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

// balanceBound moves tasks that may go only to some workers, each to one that has at least two fewer than its own. It reports whether any moved.
func (s *spread) balanceBound() (moved bool) {
	_, fewer := s.loads(make([]int, len(s.workers)))
	for from := range s.own {
		for i := len(s.own[from]) - 1; i >= 0; i-- {
			t := s.own[from][i]
			if s.among[t] == nil {
				continue
			}
			if to := s.least(t, fewer); len(s.own[from])-len(s.own[to]) >= 2 {
				last := len(s.own[from]) - 1
				s.own[from][i] = s.own[from][last]
				s.own[from], s.own[to], moved = s.own[from][:last], append(s.own[to], t), true
			}
		}
	}
	return moved
}

// least returns the first in an order of the workers that are listed for a task.
func (s *spread) least(t Task, order func(a, b int) int) int {
	return slices.MinFunc(lists.Map(s.among[t], func(name string) int { return s.number[name] }), order)
}

// changes returns how many of the tasks that may go anywhere each worker must gain or lose for balance, or nil if none must move.
func (s *spread) changes() (change []int) {
	change = make([]int, len(s.workers))
	all, fewer := s.loads(change)
	movable := make([]int, len(s.workers))
	for w, own := range s.own {
		for _, t := range own {
			if s.among[t] == nil {
				movable[w]++
			}
		}
	}
	for moves := 0; ; moves++ {
		to := slices.MinFunc(all, fewer)
		from := to
		for w := range all {
			if movable[w]+change[w] > 0 && fewer(w, from) > 0 {
				from = w
			}
		}
		switch {
		case len(s.own[from])+change[from]-len(s.own[to])-change[to] >= 2:
			change[from]--
			change[to]++
		case moves == 0:
			return nil
		default:
			return change
		}
	}
}

// balance moves tasks that may go anywhere, and reports whether any moved. As in place, balance alone decides how many, and a worker then gets
// those whose logs it reads already.
func (s *spread) balance() bool {
	change := s.changes()
	if change == nil {
		return false
	}
	type offer struct {
		task Task
		from int
		readers
	}
	var offers, matches []offer
	for from, own := range s.own {
		for _, t := range slices.Backward(own) {
			if change[from] >= 0 || s.among[t] != nil {
				continue
			}
			offers = append(offers, offer{task: t, from: from})
			for _, r := range s.readers[catalog.LogOf(t.Source)] {
				if change[r.worker] > 0 {
					matches = append(matches, offer{t, from, r})
				}
			}
		}
	}
	goes := map[Task]int{}
	move := func(o offer, to int) {
		if _, gone := goes[o.task]; !gone && change[o.from] < 0 && change[to] > 0 {
			goes[o.task] = to
			change[o.from]++
			change[to]--
		}
	}
	slices.SortStableFunc(matches, func(a, b offer) int { return b.tasks - a.tasks })
	for _, m := range matches {
		move(m, m.worker)
	}
	to := 0
	for _, o := range offers {
		for to < len(change)-1 && change[to] <= 0 {
			to++
		}
		move(o, to)
	}
	before := s.own
	s.own = make([][]Task, len(before))
	for w, own := range before {
		for _, t := range own {
			to, gone := goes[t]
			if !gone {
				to = w
			}
			s.own[to] = append(s.own[to], t)
		}
	}
	return true
}
