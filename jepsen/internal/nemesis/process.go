package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

var processFaults = []Kind{
	{Name: "kill", About: "SIGKILL of a node, a majority, a region or all",
		harm: kills, weight: 4, plan: (*planner).anyNodes, play: kill},
	{Name: "crash-loop", About: "SIGKILL again and again, also during the start",
		harm: sickens, plan: (*planner).oneNode, play: crashLoop},
	{Name: "restart", About: "SIGTERM, and a new start",
		harm: kills, plan: (*planner).oneNode, play: restart},
	{Name: "freeze", About: "SIGSTOP, and SIGCONT",
		harm: kills, weight: 3, plan: (*planner).anyNodes, play: freeze},
	{Name: "freeze-writer", About: "a node freezes while it writes to a folder of files",
		harm: harmless, Needs: Files, RealOnly: true,
		plan: planFreezeWriter, play: freezeWriter},
	{Name: "kill-processor", About: "SIGKILL of the program that runs a node's functions",
		harm: harmless, Needs: Processor, RealOnly: true,
		plan: (*planner).oneRegion, play: killProcessor},
	{Name: "kill-server", About: "SIGKILL of a broker, a mirror, or the server of a sink",
		harm: sickens, weight: 2, takes: someServers, plan: (*planner).oneServer, play: killServer},
}

func kill(a *act) error {
	start := a.keepDown(a.hit())
	killed := a.hit().Kill()
	a.saw(killed > 0, "%d processes have ended", killed)
	a.last()
	return start()
}

func crashLoop(a *act) (err error) {
	killed := 0
	for end := time.Now().Add(a.step.For); err == nil && a.ctx.Err() == nil && time.Now().Before(end); {
		start := a.keepDown(a.hit())
		killed += a.hit().Kill()
		err = start()
		clock.Sleep(a.ctx, time.Duration(a.random.Int64N(int64(1500*time.Millisecond))))
	}
	a.saw(killed > 0, "%d processes have ended", killed)
	return err
}

func restart(a *act) error {
	start := a.keepDown(a.hit())
	for _, node := range a.hit() {
		a.saw(node.Runs(), "%s has stopped", node.ID)
		a.stop(node)
	}
	a.last()
	return start()
}

// stopWithin is how long a node gets after SIGTERM. Other faults may hold it up, so it is no violation if it needs longer.
const stopWithin = 10 * time.Second

// stop ends a node by SIGTERM, or at last by SIGKILL.
func (a *act) stop(node *cluster.Node) {
	_ = node.Stop(stopWithin) // a panic shows in its log
}

func freeze(a *act) error {
	thaw := a.freeze(a.hit())
	a.last()
	still := lists.Count(a.hit(), standsStill)
	a.saw(still > 0, "%d processes stood still", still)
	return thaw()
}

// standsStill reports whether a node's process is stopped. Where the system does not say, one that runs is taken to be.
func standsStill(node *cluster.Node) bool {
	process := node.Process()
	if process == nil { // another fault has killed it
		return false
	}
	stats, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", process.Pid()))
	return node.Runs() && lists.All(stats, func(name string) bool {
		text, err := os.ReadFile(name)
		return err != nil || strings.Contains(string(text), ") T ")
	})
}

// awaitStill waits until all threads of frozen nodes have taken the signal, which may take long on a busy machine.
func awaitStill(ctx context.Context, nodes cluster.Nodes) {
	for slices.ContainsFunc(nodes, func(n *cluster.Node) bool { return n.Runs() && !standsStill(n) }) && clock.Sleep(ctx, time.Millisecond) {
	}
}

// lookForWriter is how long freezeWriter looks for a node that writes.
const lookForWriter = 15 * time.Second

// planFreezeWriter makes the fault long enough for the promise of service.
func planFreezeWriter(p *planner, s *schedule.Step) bool {
	s.On, s.For = []string{owner}, p.long()
	return p.Topology.Nodes() > 1
}

func freezeWriter(a *act) error {
	lake := filepath.Join(a.stage.Dir, stage.LakeFolder)
	for end := time.Now().Add(lookForWriter); time.Now().Before(end) && clock.Sleep(a.ctx, 2*time.Millisecond); {
		for _, node := range a.hit() {
			if openFile(node, lake) == "" {
				continue
			}
			thaw := a.freeze(cluster.Nodes{node})
			awaitStill(a.ctx, cluster.Nodes{node})
			if file := openFile(node, lake); file != "" {
				defer a.injure(injury{harm: sickens, on: []string{node.ID}})()
				a.saw(true, "%s stood still with %s open", node.ID, strings.TrimPrefix(file, lake))
				a.last()
				return thaw()
			}
			if err := thaw(); err != nil {
				return err
			}
		}
	}
	return nil
}

// openFile returns a file below a folder that a node has open, or "".
func openFile(node *cluster.Node, folder string) string {
	dir := fmt.Sprintf("/proc/%d/fd", node.Process().Pid())
	entries, _ := os.ReadDir(dir) // the node may be gone
	for _, e := range entries {
		if file, _ := os.Readlink(filepath.Join(dir, e.Name())); strings.HasPrefix(file, folder) {
			return file
		}
	}
	return ""
}

func killProcessor(a *act) error {
	killed := 0
	for _, node := range a.hit() {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", node.Process().Pid()))
		for _, name := range files {
			text, _ := os.ReadFile(name) // the thread may be gone
			for _, word := range strings.Fields(string(text)) {
				if pid, err := strconv.Atoi(word); err == nil && syscall.Kill(pid, syscall.SIGKILL) == nil {
					killed++
				}
			}
		}
	}
	a.saw(killed > 0, "%d processes have ended", killed)
	return nil
}

func killServer(a *act) error {
	return errors.Join(lists.Concurrently(a.on, func(name string) error {
		server := a.stage.Servers[name]
		if _, down := a.servers.LoadOrStore(name, true); down || server == nil {
			a.missed(name + " does not run")
			return nil
		}
		defer a.servers.Delete(name)
		server.Kill()
		a.saw(true, "%s has ended", name)
		a.last()
		return server.Run(a.ctx)
	})...)
}

// roll stops a node, calls between, starts the node again, and waits until it is ready.
func (a *act) roll(p verdict.Promise, node *cluster.Node, between func()) error {
	start := a.keepDown(cluster.Nodes{node})
	a.stop(node)
	between()
	if err := start(); err != nil {
		return err
	}
	return a.awaitReady(p, node)
}
