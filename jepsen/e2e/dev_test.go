package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/child"
)

// dev is a running `watershed dev`. It is for tests of that command and its flags, and for the pages of the manual that print it.
// Others start their nodes through package cluster.
type dev struct {
	*deployment
	dir     string
	build   string // what runs it; "" for the binary under test
	process *child.Process
	output  *child.Tail
}

// startDev runs dev on a folder and waits until every node is ready. The test's end stops it.
func startDev(t testing.TB, dir string, flags ...string) *dev {
	t.Helper()
	d := &dev{deployment: &deployment{t: t}, dir: dir}
	d.run(flags...)
	return d
}

// run is start for the rest of the test.
func (d *dev) run(flags ...string) {
	d.t.Helper()
	d.start(flags...)
	d.t.Cleanup(func() {
		if d.t.Failed() {
			d.logs()
		}
		d.stop()
	})
}

func (d *dev) start(flags ...string) {
	d.t.Helper()
	// One that was killed leaves its endpoints, which are not those of this one.
	if err := os.Remove(filepath.Join(d.dir, "endpoints.json")); err != nil && !os.IsNotExist(err) {
		d.t.Fatal(err)
	}
	cmd := exec.Command(cmp.Or(d.build, binary(d.t)), append([]string{"dev", "--data", d.dir}, flags...)...)
	d.output = new(child.Tail)
	cmd.Stdout, cmd.Stderr = d.output, d.output
	cmd.Env = environment()
	var err error
	d.process, err = child.Start(cmd)
	if err != nil {
		d.t.Fatal(err)
	}
	await(d.t, readyWithin, "the deployment to be ready", func() (bool, string) {
		if d.process.Ended() {
			d.logs()
			d.t.Fatalf("dev has ended: %v", d.process.Err())
		}
		return d.read()
	})
}

// read reads endpoints.json.
func (d *dev) read() (ok bool, why string) {
	text, err := os.ReadFile(filepath.Join(d.dir, "endpoints.json"))
	if err != nil {
		return false, err.Error()
	}
	var e endpoints
	if err := json.Unmarshal(text, &e); err != nil {
		return false, err.Error()
	}
	d.endpoints = e
	return true, ""
}

// stop ends the deployment as Ctrl-C does, and sees that nothing is left of it. It can be called twice.
func (d *dev) stop() {
	d.t.Helper()
	if d.process.Ended() {
		return
	}
	if !d.process.Stop(stopWithin) {
		d.t.Errorf("dev did not stop within %s", stopWithin)
	} else if d.process.Err() != nil {
		d.t.Errorf("dev stopped with %v:\n%s", d.process.Err(), d.output)
	}
	for region, r := range d.Regions {
		for i, pid := range r.PIDs {
			if alive(pid) {
				d.t.Errorf("%s-%d is left, pid %d", region, i+1, pid)
			}
		}
	}
}

// alive reports whether a process runs; one that waits to be reaped does not.
func alive(pid int) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return syscall.Kill(pid, 0) == nil && !os.IsNotExist(err)
	}
	after := text[strings.LastIndexByte(string(text), ')')+1:]
	return !strings.HasPrefix(strings.TrimSpace(string(after)), "Z")
}

// logs prints the ends of everything that was logged.
func (d *dev) logs() {
	d.t.Logf("dev said:\n%s", d.output)
	names, err := filepath.Glob(filepath.Join(d.dir, "*", "*", "*.log"))
	if err != nil {
		d.t.Error(err)
	}
	for _, name := range names {
		d.t.Logf("end of %s:\n%s", name, lastLines(name, 4096))
	}
}

// order gives the running dev an order: restart NODE, cut A B, heal A B.
func (d *dev) order(args ...string) {
	d.t.Helper()
	must(d.t, append(append([]string{"dev"}, args...), "--data", d.dir)...)
}

// kill ends a node as kill -9 does, and waits until it is gone. Nodes are counted from 0.
func (d *dev) kill(region string, node int) {
	d.t.Helper()
	pid := d.Regions[region].PIDs[node]
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		d.t.Fatalf("kill %s-%d: %v", region, node+1, err)
	}
	await(d.t, 30*time.Second, "a killed node to be gone", func() (bool, string) {
		return !alive(pid), fmt.Sprintf("pid %d runs", pid)
	})
}

// restart starts a node again and waits until it is ready under a new pid.
func (d *dev) restart(region string, node int) {
	d.t.Helper()
	before := d.Regions[region].PIDs[node]
	d.order("restart", nodeName(region, node))
	await(d.t, settleWithin, "the new pid in endpoints.json", func() (bool, string) {
		ok, why := d.read()
		return ok && d.Regions[region].PIDs[node] != before, why
	})
	d.ready(region, node)
}

// killAll ends every node of a region that is left, all at once.
func (d *dev) killAll(region string) {
	d.t.Helper()
	var left []int
	for _, pid := range d.Regions[region].PIDs {
		if alive(pid) {
			left = append(left, pid)
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	await(d.t, 30*time.Second, "killed nodes to be gone", func() (bool, string) {
		return !slices.ContainsFunc(left, alive), fmt.Sprintf("one of %v runs", left)
	})
}

// restartAll starts the dead nodes of a region again, all at once: none can be ready before there is a majority.
func (d *dev) restartAll(region string) {
	d.t.Helper()
	var orders []*child.Process
	var outputs []*child.Tail
	for node, pid := range d.Regions[region].PIDs {
		if alive(pid) {
			continue
		}
		cmd, output := exec.Command(binary(d.t), "dev", "restart", nodeName(region, node), "--data", d.dir), new(child.Tail)
		cmd.Stdout, cmd.Stderr = output, output
		p, err := child.Start(cmd)
		if err != nil {
			d.t.Fatal(err)
		}
		orders, outputs = append(orders, p), append(outputs, output)
	}
	for i, p := range orders {
		if err := wait(p); err != nil {
			d.t.Errorf("dev restart: %v: %s", err, outputs[i])
		}
	}
	for node := range d.Regions[region].PIDs {
		if ok, why := d.read(); !ok {
			d.t.Fatal(why)
		}
		d.ready(region, node)
	}
}

// ready waits until a node says that it is.
func (d *dev) ready(region string, node int) {
	d.t.Helper()
	await(d.t, settleWithin, nodeName(region, node)+" to be ready", func() (bool, string) {
		return httpOK("http://" + d.Regions[region].HTTP[node] + "/readyz")
	})
}
