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
	node     *cluster.Node
	verdicts *verdict.Book
	disk     *disk.Disk // nil if the node has a plain folder

	// One fault at a time may have the disk, and one the clock.
	diskTaken, clockTaken atomic.Bool

	mu           sync.Mutex
	down, frozen int
	excuses      int  // faults that allow the process to end by itself
	broken       bool // the tester has failed on its disk
}

func (m *machine) backing() string { return filepath.Join(m.node.Dir(), "backing") }

func (m *machine) mount() error {
	at := filepath.Join(m.node.Dir(), "disk")
	if err := errors.Join(os.MkdirAll(m.backing(), 0o700), os.MkdirAll(at, 0o700)); err != nil {
		return err
	}
	// A recording has the data in a plain folder.
	if err := os.Rename(filepath.Join(m.node.Dir(), "data"), filepath.Join(m.backing(), "data")); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	m.node.Data = filepath.Join(at, "data")
	d, err := disk.Mount(m.backing(), at)
	if err == nil {
		m.disk = d
	}
	return err
}

// offline calls f with the data folder of a node that is down, as plain files. This process must not use a file system that it
// serves: if it were killed meanwhile, it would wait for itself for ever.
func (m *machine) offline(f func(data string) error) error {
	return m.onDisk(func() error {
		if m.disk == nil {
			return f(m.node.Data)
		}
		if err := m.disk.Close(); err != nil {
			return err
		}
		return errors.Join(f(filepath.Join(m.backing(), "data")), m.mount())
	})
}

// change changes the counts, and has the process follow them: it runs unless a fault keeps it down. A process that has ended by
// itself is a violation, and is started again as a supervisor would. While a fault excuses that, it stays down.
func (m *machine) change(f func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.excuses == 0 && m.node.Crashed() {
		m.verdicts.Violated(verdict.Processes, fmt.Sprintf("%s has ended by itself: %v", m.node.ID, m.node.Process().Err()), lastWords(m.node.Output())...)
		m.node.Kill()
	}
	f()
	var err error
	if m.down == 0 && m.node.Region.Standing() == cluster.Present && !m.broken && !m.node.Crashed() {
		err = m.node.Start()
	}
	m.signalLocked()
	return err
}

// forgive takes note of a process that has ended by itself, so that another can start.
func (m *machine) forgive() {
	if m.node.Crashed() {
		m.node.Kill()
	}
}

// onDisk calls f, which works on the disk of a node that is down or frozen. If f fails, the node is not started again: it would be
// blamed for what the tester has done to its data.
func (m *machine) onDisk(f func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := f()
	m.broken = m.broken || err != nil
	return err
}

func (m *machine) signalLocked() {
	if !m.node.Runs() {
		return
	}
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

// KillForGood kills all nodes, which are not started again.
func (n *Nemesis) KillForGood() {
	nodes := n.stage.Cluster.Nodes()
	n.keepDown(nodes)
	nodes.Kill()
}

// freeze stops nodes by SIGSTOP, until thaw.
func (n *Nemesis) freeze(nodes cluster.Nodes) (thaw func() error) {
	return n.count(nodes, func(m *machine) *int { return &m.frozen })
}

// excuse allows a node to end by itself, until done. It stays down until then.
func (m *machine) excuse() (done func() error) {
	err := m.change(func() { m.excuses++ })
	return func() error {
		return errors.Join(err, m.change(func() {
			m.forgive()
			m.excuses--
		}))
	}
}

// Watch looks for nodes that have ended by themselves, until ctx ends.
func (n *Nemesis) Watch(ctx context.Context) {
	for more := true; more; {
		more = clock.Sleep(ctx, 500*time.Millisecond)
		for _, m := range n.machines {
			if err := m.change(func() {}); err != nil {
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
