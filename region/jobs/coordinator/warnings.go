package coordinator

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

// warningLog keeps warnings for operators. Each is logged at most once a minute, and shown by `job show`.
type warningLog struct {
	logger hclog.Logger

	mu            sync.Mutex
	of            map[crdt.GenerationID][]string
	describeError string // why the log tells nothing about topics; "" if it does
	tickError     error  // why the last tick was not written, or nil
	logged        *clock.LogLimiter

	undecided map[crdt.GenerationID][]string // about records that crash their processors
	lostRows  map[crdt.GenerationID]string   // see Coordinator.lostRows
}

func (n *warningLog) clear() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.of, n.describeError, n.logged = map[crdt.GenerationID][]string{}, "", &clock.LogLimiter{Lines: math.MaxInt}
	n.undecided, n.lostRows = nil, map[crdt.GenerationID]string{}
}

// set replaces the warnings of a generation.
func (n *warningLog) set(id crdt.GenerationID, problems []string) {
	n.mu.Lock()
	n.of[id] = problems
	n.mu.Unlock()
	for _, p := range problems {
		n.warn(id, p)
	}
}

// add adds a warning to those that were last set.
func (n *warningLog) add(id crdt.GenerationID, problem string) {
	n.mu.Lock()
	n.of[id] = append(n.of[id], problem)
	n.mu.Unlock()
	n.warn(id, problem)
}

// setDescribeError records why the log gives no answer about topics, or nil if it does.
func (n *warningLog) setDescribeError(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.describeError = ""
	if err != nil {
		n.describeError = fmt.Sprintf("the brokers did not describe the job's topics; retrying: %v", err)
	}
}

// warn logs a warning, unless the same one was logged within the last minute.
func (n *warningLog) warn(id crdt.GenerationID, what string, args ...any) {
	key := fmt.Sprintf("%x %s %v", id, what, args)
	n.mu.Lock()
	due := n.logged.Due(key)
	n.mu.Unlock()
	if due {
		n.logger.Warn(what, args...)
	}
}

// Warnings lists the problems with a generation's topics and functions, as this node's coordinator last saw them. None quotes a record.
func (c *Coordinator) Warnings(id crdt.GenerationID) []string {
	functions := slices.Concat(c.functionWarnings(id), c.verdictWarnings(id), c.captureWarnings(id))
	var shared []string
	if c.o.Clusters != nil {
		shared = c.o.Clusters.SharedClusters()
	}
	c.warnings.mu.Lock()
	defer c.warnings.mu.Unlock()
	list := slices.Concat(c.warnings.of[id], shared, functions, c.warnings.undecided[id])
	if c.warnings.describeError != "" {
		list = append(list, c.warnings.describeError)
	}
	return list
}
