package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// This file says which workers can work a source that calls a user's function.

const (
	maxFunctions = 4096 // of one worker
	// reassignAfter is how long a source waits for its function on one worker before others try it. It has stopped waiting when the worker has not
	// said so for half of that time: between two tries it says nothing.
	reassignAfter = 30 * time.Second
	// avoidFor is how long the source then stays away from that worker.
	avoidFor = 5 * time.Minute
)

// workerFunctions is what the coordinator knows of the functions of one worker. It has no clock: times are arguments.
type workerFunctions struct {
	functions map[string]string // builds by signature; nil for a worker that does not tell: it may have any
	waits     map[Task]wait
}

// wait is from when until when a worker has reported that a source waits for its function.
type wait struct{ since, last time.Time }

// update records the functions in a worker's report, and forgets old waits. It reports whether they are others than before.
func (a *workerFunctions) update(now time.Time, r *regionv1.WorkerReport) (changed bool) {
	maps.DeleteFunc(a.waits, func(_ Task, w wait) bool { return now.Sub(w.last) >= avoidFor })
	if !r.GetTellsFunctions() {
		return false
	}
	before := a.functions
	a.functions = make(map[string]string)
	for _, f := range r.GetFunctions()[:min(len(r.GetFunctions()), maxFunctions)] {
		a.functions[f.GetSignature()] = strings.ToValidUTF8(f.GetBuild()[:min(len(f.GetBuild()), maxWorker)], "")
	}
	return before == nil || !maps.Equal(before, a.functions)
}

// unanswered notes that a source waits for its function.
func (a *workerFunctions) unanswered(now time.Time, t Task) {
	if a.waits == nil {
		a.waits = make(map[Task]wait)
	}
	w := a.waits[t]
	if now.Sub(w.last) > reassignAfter/2 {
		w.since = now
	}
	a.waits[t] = wait{w.since, now}
}

func (a *workerFunctions) has(signature string) bool {
	_, has := a.functions[signature]
	return has || a.functions == nil
}

// failed reports whether a source has lately waited too long for its function on this worker.
func (a *workerFunctions) failed(now time.Time, t Task) bool {
	w := a.waits[t]
	return w.last.Sub(w.since) >= reassignAfter && now.Sub(w.last) < avoidFor
}

// candidates returns the workers that each task may go to, for tasks that need a function: those that have it and have not
// failed at the task or, failing that, all that have it. If none has it the task is left out, and so may go to any: its
// worker keeps it from being idle, and says what it waits for.
func candidates(now time.Time, needs map[Task]string, workers map[string]*workerFunctions) map[Task][]string {
	out := make(map[Task][]string, len(needs))
	for t, signature := range needs {
		var have, healthy []string
		for name, a := range workers {
			if !a.has(signature) {
				continue
			}
			if have = append(have, name); !a.failed(now, t) {
				healthy = append(healthy, name)
			}
		}
		if healthy != nil {
			out[t] = healthy
		} else if have != nil {
			out[t] = have
		}
	}
	return out
}

// unanswered notes that a source waits for its function on a worker.
func (c *Coordinator) unanswered(name string, t Task) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.mu.members[name]; w != nil {
		w.unanswered(time.Now(), t)
	}
}

// candidatesLocked is candidates for the tasks of a state, and the present workers.
func (c *Coordinator) candidatesLocked(state *shard.State, tasks []Task, names []string) map[Task][]string {
	needs, signatures := map[Task]string{}, map[*plan.Process]string{}
	for _, t := range tasks {
		g := state.Generation(t.Generation)
		if g == nil || int(t.Source.Input) >= len(g.Plan.Sources()) {
			continue
		}
		if p := g.Plan.Sources()[t.Source.Input].Process; p != nil {
			if signatures[p] == "" {
				signatures[p] = p.Signature()
			}
			needs[t] = signatures[p]
		}
	}
	workers := make(map[string]*workerFunctions, len(names))
	for _, name := range names {
		workers[name] = &c.mu.members[name].workerFunctions
	}
	return candidates(time.Now(), needs, workers)
}

// builds lists the workers that have told of a function by its build there, and those that have told that they lack it.
func (c *Coordinator) builds(p *plan.Process) (have map[string][]string, lack []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	have = map[string][]string{}
	for _, name := range lists.SortedKeys(c.mu.members) {
		functions := c.mu.members[name].functions
		if build, ok := functions[p.Signature()]; ok {
			have[build] = append(have[build], name)
		} else if functions != nil {
			lack = append(lack, name)
		}
	}
	return have, lack
}

// Has reports whether a worker of the region has told of a function. It is false on nodes that don't coordinate.
func (c *Coordinator) Has(p *plan.Process) bool {
	have, _ := c.builds(p)
	return len(have) > 0
}

// functionWarnings says which nodes lack a job's functions, and where their code differs.
func (c *Coordinator) functionWarnings(id crdt.GenerationID) (out []string) {
	g := c.o.Shards.State(0).Generation(id)
	if g == nil {
		return nil
	}
	for _, in := range g.Plan.Sources() {
		if in.Process == nil {
			continue
		}
		name := fmt.Sprintf("%s version %d", in.Process.Call(), in.Process.Version)
		have, lack := c.builds(in.Process)
		switch {
		case len(have) == 0 && lack != nil:
			out = append(out, fmt.Sprintf("no node of %s has %s: its sources wait", c.o.Region, name))
		case lack != nil:
			out = append(out, fmt.Sprintf("%s is missing on %s: the other nodes work its sources", name, strings.Join(lack, ", ")))
		}
		if len(have) > 1 {
			var each []string
			for _, build := range lists.SortedKeys(have) {
				each = append(each, fmt.Sprintf("%q on %s", build, strings.Join(have[build], ", ")))
			}
			out = append(out, fmt.Sprintf("%s is of different builds (%s): if they answer differently, they need different versions", name,
				strings.Join(each, "; ")))
		}
	}
	return slices.Compact(out)
}
