package parts

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/region/config"
)

func newRestarts() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_processor_restarts_total",
		Help: "Processes that have ended, by the number of their entry in processors, from 0: before they served (start), at a deadline, or by themselves (exit)."}, []string{"processor", "cause"})
}

// startProcessors starts the programs whose functions jobs may call. They get only PATH from the node's environment:
// anything else would differ between nodes, and may be secret.
func startProcessors(list []config.Processor, restarts *prometheus.CounterVec, logger hclog.Logger) remote.Set {
	var out remote.Set
	for i, p := range list {
		env := append([]string{"PATH=" + os.Getenv("PATH")}, remote.Usual...)
		for name, value := range p.Env {
			env = append(env, name+"="+value)
		}
		told := logger.With("command", p.Command)
		out = append(out, remote.Start(remote.Config{
			Command: p.Command, Folder: p.Folder, Env: env, Processes: p.Processes, Deadline: p.Deadline.D(),
			Background: true, Memory: uint64(p.Memory), Output: func(line string) { told.Info("a processor says", "line", line) },
			Ended: func(cause string) { restarts.WithLabelValues(strconv.Itoa(i), cause).Inc() },
		}))
	}
	return out
}

// job returns the job of a live generation.
func (n *Node) job(id crdt.GenerationID) (*job.Job, error) {
	r := n.router.Load()
	if r == nil {
		return nil, errors.New("the node does not run yet")
	}
	for _, e := range r.State(0).Registry().Jobs() {
		if e.Generation == id {
			return job.ParsePinned(e.Name, e.File, e.Pinned)
		}
	}
	return nil, fmt.Errorf("generation %x is not live", id)
}
