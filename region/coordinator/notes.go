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

// notes keeps warnings for operators. Each is logged at most once a minute, and shown by `job show`.
type notes struct {
	logger hclog.Logger

	mu     sync.Mutex
	of     map[crdt.GenerationID][]string
	shared []string // warnings for all jobs: see Coordinator.shared
	silent string   // why the log tells nothing about topics; "" if it does
	logged *clock.Seldom

	undecided map[crdt.GenerationID][]string // about records that crash their processors
}

func (n *notes) clear() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.of, n.shared, n.silent, n.logged = map[crdt.GenerationID][]string{}, nil, "", &clock.Seldom{Lines: math.MaxInt}
	n.undecided = nil
}

// judge replaces the warnings of a generation.
func (n *notes) judge(id crdt.GenerationID, problems []string) {
	n.mu.Lock()
	n.of[id] = problems
	n.mu.Unlock()
	for _, p := range problems {
		n.warn(id, p)
	}
}

// silence records why the log gives no answer about topics, or nil if it does.
func (n *notes) silence(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent = ""
	if err != nil {
		n.silent = fmt.Sprintf("Kafka did not describe the job's topics; retrying: %v", err)
	}
}

// warn logs a warning, unless the same one was logged within the last minute.
func (n *notes) warn(id crdt.GenerationID, what string, args ...any) {
	key := fmt.Sprintf("%x %s %v", id, what, args)
	n.mu.Lock()
	due := n.logged.Due(key)
	n.mu.Unlock()
	if due {
		n.logger.Warn(what, args...)
	}
}

// Warnings lists the problems with a generation's topics and functions, as this node's coordinator last saw them.
func (c *Coordinator) Warnings(id crdt.GenerationID) []string {
	functions := append(c.functionWarnings(id), c.verdictWarnings(id)...)
	c.notes.mu.Lock()
	defer c.notes.mu.Unlock()
	list := slices.Concat(c.notes.of[id], c.notes.shared, functions, c.notes.undecided[id])
	if c.notes.silent != "" {
		list = append(list, c.notes.silent)
	}
	return list
}
