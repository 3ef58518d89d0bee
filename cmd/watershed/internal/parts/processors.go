package parts

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/region/base/config"
)

// processors are the programs whose functions jobs may call. One goroutine calls list and prune.
type processors struct {
	remote.Roster
	entries []*entry                   // as in the file
	listed  atomic.Pointer[remote.Set] // their processors, for other goroutines
	guard   *remote.MemoryGuard
	logger  hclog.Logger
	hourly  clock.LogLimiter

	restarts *prometheus.CounterVec
	states   *prometheus.GaugeVec
}

// entry is an entry of processors, and what runs for it.
type entry struct {
	*remote.Processor
	config config.Processor
	number atomic.Int64 // its place in the file
}

func newProcessors(logger hclog.Logger) *processors {
	return &processors{guard: remote.NewMemoryGuard(), logger: logger, hourly: clock.LogLimiter{Every: time.Hour},
		restarts: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_processor_restarts_total",
			Help: "Processes that have ended, by the number of their entry in processors, from 0: before they served (start), at a deadline, or by themselves (exit)."},
			[]string{"processor", "cause"}),
		states: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_processors",
			Help: "Processors that are serving, starting or down, and those that are unlisted: no longer in the node's file, and still needed."},
			[]string{"state"}),
	}
}

// list starts the entries that are new. Those that are unchanged keep their processes.
func (ps *processors) list(configs []config.Processor) {
	before := ps.entries
	ps.entries = nil
	for number, c := range configs {
		i := slices.IndexFunc(before, func(e *entry) bool { return reflect.DeepEqual(e.config, c) })
		if i < 0 {
			ps.entries = append(ps.entries, ps.start(c, number))
			continue
		}
		before[i].number.Store(int64(number))
		ps.entries, before = append(ps.entries, before[i]), slices.Delete(before, i, i+1)
	}
	listed := remote.Set(lists.Map(ps.entries, func(e *entry) *remote.Processor { return e.Processor }))
	ps.listed.Store(&listed)
	ps.List(listed)
}

// start starts a program. It gets only PATH and pass_env from the node's environment: anything else would differ between nodes, and
// may be secret. What it prints may quote records.
func (ps *processors) start(c config.Processor, number int) *entry {
	e, told := &entry{config: c}, ps.logger.With("command", c.Command)
	e.number.Store(int64(number))
	told.Info("a processor starts")
	e.Processor = remote.Start(remote.Config{
		Command: c.Command, Folder: c.Folder, Env: environment(c), Processes: c.Processes, Deadline: c.Deadline.D(),
		Background: true, Guard: ps.guard, Memory: uint64(c.Memory), Output: func(line string) { told.Debug("a processor says", "line", line) },
		Ended: func(cause string) { ps.restarts.WithLabelValues(strconv.FormatInt(e.number.Load(), 10), cause).Inc() },
	})
	return e
}

// prune stops the processors that neither the file nor the jobs need, and reports on the others.
func (ps *processors) prune(jobs []*plan.Plan) {
	ended, needed := ps.Prune(jobs)
	for _, p := range ended {
		ps.logger.Info("stopped a processor that is no longer in the file", "command", p.Name())
	}
	count := map[string]int{"serving": 0, "starting": 0, "down": 0, "unlisted": len(needed)}
	for _, e := range ps.entries {
		switch err := e.Failure(); {
		case err != nil:
			count["down"]++
			if ps.hourly.Due(err.Error()) {
				ps.logger.Error("a processor does not start; one that it replaces runs on", "error", err)
			}
		case e.Serves():
			count["serving"]++
		default:
			count["starting"]++
		}
	}
	for _, p := range needed {
		if count["serving"] == len(ps.entries) && ps.hourly.Due(p.Name()) {
			ps.logger.Warn("a processor is no longer in the file, and runs on because a job calls it; it would not return after a restart", "command", p.Name())
		}
	}
	for state, n := range count {
		ps.states.WithLabelValues(state).Set(float64(n))
	}
}

// environment returns a processor's variables. Of two with one name, the later counts.
func environment(p config.Processor) []string {
	env := append([]string{"PATH=" + os.Getenv("PATH")}, remote.Usual...)
	for _, name := range p.PassEnv {
		if value, set := os.LookupEnv(name); set {
			env = append(env, name+"="+value)
		}
	}
	for name, value := range p.Env {
		env = append(env, name+"="+value)
	}
	return env
}

// job returns the job of a live generation.
func (n *Node) job(id crdt.GenerationID) (*plan.Plan, error) {
	r := n.router.Load()
	if r == nil {
		return nil, errors.New("the node is still starting and has not loaded its jobs yet; retry shortly")
	}
	first := r.State(0)
	reg := first.Catalog()
	for _, e := range reg.Jobs() {
		if e.Generation == id {
			j, err := job.LoadIn(first.Format, e.Name, e.File, e.Pinned)
			if err != nil {
				return nil, err
			}
			predecessor, err := reg.Predecessor(first.Format, id)
			return j.From(reg.Generation(id).Start).After(predecessor), err
		}
	}
	return nil, fmt.Errorf("job version %x is not running; it may have been replaced or deleted: `watershed job list` shows the current jobs", id)
}
