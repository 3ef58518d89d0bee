package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/disk"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// machine is what a node runs on. Faults overlap, so it counts those that keep the node down or frozen.
type machine struct {
	node *cluster.Node
	disk *disk.Disk // nil if the node has a plain folder

	// One fault at a time may have the disk, and one the clock.
	diskTaken, clockTaken atomic.Bool

	mu           sync.Mutex
	down, frozen int
	excuses      int // faults that allow the process to end by itself
}

func (m *machine) backing() string { return filepath.Join(m.node.Dir(), "backing") }

func (m *machine) mount() (err error) {
	at := filepath.Join(m.node.Dir(), "disk")
	if err := errors.Join(os.MkdirAll(m.backing(), 0o700), os.MkdirAll(at, 0o700)); err != nil {
		return err
	}
	m.node.Data = filepath.Join(at, "data")
	m.disk, err = disk.Mount(m.backing(), at)
	return err
}

// offline calls f with the data folder of a node that is down, as plain files. This process must not use a file system that it
// serves: if it were killed meanwhile, it would wait for itself for ever.
func (m *machine) offline(f func(data string) error) error {
	if m.disk == nil {
		return f(m.node.Data)
	}
	if err := m.disk.Close(); err != nil {
		return err
	}
	return errors.Join(f(filepath.Join(m.backing(), "data")), m.mount())
}

// change changes the counts, and has the process follow them: it runs unless a fault keeps it down.
func (m *machine) change(f func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	var err error
	if m.down == 0 && !m.node.Crashed() { // Watch looks at a crash first
		err = m.node.Start()
	}
	m.signalLocked()
	return err
}

func (m *machine) signalLocked() {
	if m.frozen > 0 {
		m.node.Process().Signal(syscall.SIGSTOP)
	} else {
		m.node.Process().Signal(syscall.SIGCONT)
	}
}

func (m *machine) isFrozen() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.frozen > 0
}

// count adds one to a count of each node's machine. The function that it returns takes that back.
func (n *Nemesis) count(nodes cluster.Nodes, of func(*machine) *int) (undo func() error) {
	add := func(by int) error {
		return errors.Join(lists.Map(nodes, func(node *cluster.Node) error {
			m := n.machine(node)
			return m.change(func() { *of(m) += by })
		})...)
	}
	err := add(1)
	return func() error { return errors.Join(err, add(-1)) }
}

// keepDown keeps nodes from being started, until restart. It does not end them.
func (n *Nemesis) keepDown(nodes cluster.Nodes) (restart func() error) {
	return n.count(nodes, func(m *machine) *int { return &m.down })
}

// freeze stops nodes by SIGSTOP, until thaw.
func (n *Nemesis) freeze(nodes cluster.Nodes) (thaw func() error) {
	return n.count(nodes, func(m *machine) *int { return &m.frozen })
}

// excuse allows nodes to end by themselves, until done. They stay down until then.
func (n *Nemesis) excuse(nodes cluster.Nodes) (done func() error) {
	undo := n.count(nodes, func(m *machine) *int { return &m.excuses })
	return func() (err error) {
		for _, node := range nodes {
			err = errors.Join(err, n.machine(node).revive())
		}
		return errors.Join(err, undo())
	}
}

// revive takes note of a process that has ended by itself, and starts another unless a fault keeps the node down.
func (m *machine) revive() error { return m.change(func() { m.node.Kill() }) }

// Watch starts nodes again that end by themselves, as a supervisor would, until ctx ends. Unless a fault excuses it, such an end is
// a violation.
func (n *Nemesis) Watch(ctx context.Context) {
	for clock.Sleep(ctx, 500*time.Millisecond) {
		for node, m := range n.machines {
			err := m.change(func() {
				if m.excuses > 0 || !node.Crashed() {
					return
				}
				n.stage.Verdicts.Violated(verdict.Processes, fmt.Sprintf("%s has ended by itself: %v", node.ID, node.Process().Err()),
					lastWords(node.Output())...)
				node.Kill()
			})
			if err != nil {
				n.stage.Verdicts.Undecided(verdict.Processes, err.Error())
			}
		}
	}
}

// lastWords returns the lines of a process's output that say why it has ended.
func lastWords(output string) []string {
	for _, begin := range []string{"\npanic: ", "\nfatal error: "} {
		if at := strings.Index(output, begin); at >= 0 {
			return strings.Split(output[at+1:], "\n")
		}
	}
	lines := strings.Split(output, "\n")
	return lines[max(len(lines)-10, 0):]
}

// erase removes the data folders of nodes that are down.
func (n *Nemesis) erase(nodes ...*cluster.Node) error {
	return errors.Join(lists.Map(nodes, func(node *cluster.Node) error { return n.machine(node).offline(os.RemoveAll) })...)
}
