package remote

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheLargestProcessIsKilledBeforeItsContainerIsFull(t *testing.T) {
	root := t.TempDir()
	write := func(name, format string, args ...any) {
		t.Helper()
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, fmt.Appendf(nil, format, args...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("proc/self/cgroup", "0::/pod\n")
	write("sys/fs/cgroup/pod/memory.oom.group", "0\n")
	if newMemoryGuard(os.DirFS(root)) != nil {
		t.Error("there is a guard where the kernel kills one process")
	}
	write("sys/fs/cgroup/pod/memory.oom.group", "1\n")
	write("sys/fs/cgroup/pod/memory.max", "%d\n", 1024<<20)
	write("sys/fs/cgroup/pod/memory.stat", "anon %d\nfile %d\n", 500<<20, 520<<20)
	g := newMemoryGuard(os.DirFS(root))
	if room := g.available(); room != 492<<20 {
		t.Errorf("beside the page cache there is room for %d MiB", room>>20)
	}
	for range 2 {
		if _, err := start(t, Config{Guard: g}).Describe(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	g.mu.Lock()
	children := slices.Collect(maps.Values(g.children))
	g.mu.Unlock()
	small, large := children[0], children[1]
	write("sys/fs/cgroup/pod/cgroup.procs", "%d\n%d\n%d\n", os.Getpid(), small.cmd.Process.Pid, large.cmd.Process.Pid)
	for pid, pages := range map[int]int{os.Getpid(): 9000, small.cmd.Process.Pid: 10, large.cmd.Process.Pid: 20} {
		write(fmt.Sprintf("proc/%d/statm", pid), "1 %d\n", pages)
	}
	write("sys/fs/cgroup/pod/memory.stat", "anon %d\n", 1000<<20)
	for _, c := range []*child{large, small} { // the memory stays full here, so the other one follows
		select {
		case <-c.ended:
		case <-time.After(20 * time.Second):
			t.Fatal("the process lives on")
		}
		if reason := c.exitReason(); !strings.Contains(reason, "nearly out of memory") {
			t.Error(reason)
		}
	}
}
