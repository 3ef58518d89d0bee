package remote

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// marginShare sets how close to its limit a container's memory may come: one part in this many.
	marginShare = 32
	// fastestGrowth is about how many bytes a process can touch in a second. It sets the pause between two looks, within bounds.
	fastestGrowth             = 4 << 30
	shortestLook, longestLook = 5 * time.Millisecond, 250 * time.Millisecond
)

const containerFull = "killed by the node, because their container is nearly out of memory: raise its limit, or set the processor's memory"

// MemoryGuard kills the largest process before its container reaches its memory limit. Kubernetes sets memory.oom.group, with which the
// kernel would kill the node too, whatever the processes' oom_score_adj. The processors of a node share one guard.
type MemoryGuard struct {
	root   fs.FS // of the machine
	cgroup string

	mu       sync.Mutex
	children map[int]*child // by process group
	watching bool
}

// NewMemoryGuard returns a guard for the container of this process, or nil if the kernel would kill only one process there.
func NewMemoryGuard() *MemoryGuard { return newMemoryGuard(os.DirFS("/")) }

func newMemoryGuard(root fs.FS) *MemoryGuard {
	g := &MemoryGuard{root: root, children: make(map[int]*child)}
	for _, line := range g.words("proc/self/cgroup") {
		own, ok := strings.CutPrefix(line, "0::")
		g.cgroup = path.Join("sys/fs/cgroup", own)
		if ok && g.number(g.cgroup+"/memory.oom.group", 0) == 1 {
			return g
		}
	}
	return nil
}

// words returns the words of a file; none if it can't be read, as when its process has ended.
func (g *MemoryGuard) words(name string) []string {
	text, _ := fs.ReadFile(g.root, name)
	return strings.Fields(string(text))
}

// number returns a word of a file as a number, or 0.
func (g *MemoryGuard) number(name string, index int) (n int64) {
	if words := g.words(name); index < len(words) {
		n, _ = strconv.ParseInt(words[index], 10, 64)
	}
	return n
}

// add guards a child until it ends.
func (g *MemoryGuard) add(c *child) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.children[c.cmd.Process.Pid] = c
	if !g.watching {
		g.watching = true
		go g.watch()
	}
}

// watch looks at the memory for as long as there are children.
func (g *MemoryGuard) watch() {
	for g.prune() {
		room := g.available()
		if room < 0 {
			g.killLargest()
		}
		time.Sleep(min(max(time.Duration(room/(fastestGrowth/1000))*time.Millisecond, shortestLook), longestLook))
	}
}

// prune forgets the children that have ended, and reports whether any are left.
func (g *MemoryGuard) prune() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for group, c := range g.children {
		select {
		case <-c.ended:
			delete(g.children, group)
		default:
		}
	}
	g.watching = len(g.children) > 0
	return g.watching
}

// available returns how many bytes the container may still take. The page cache does not count, since the kernel frees it first.
func (g *MemoryGuard) available() int64 {
	limit := g.number(g.cgroup+"/memory.max", 0) // it can be changed while the container runs
	if limit == 0 {
		return fastestGrowth
	}
	room, stat := limit-limit/marginShare, g.words(g.cgroup+"/memory.stat")
	for i := 0; i+1 < len(stat); i += 2 {
		switch stat[i] {
		case "anon", "shmem", "sock", "slab_unreclaimable", "pagetables", "kernel_stack":
			n, _ := strconv.ParseInt(stat[i+1], 10, 64)
			room -= n
		}
	}
	return room
}

// killLargest kills the child that holds the most memory with its descendants, and waits until that is free.
func (g *MemoryGuard) killLargest() {
	pages := make(map[int]int64) // by process group
	for _, word := range g.words(g.cgroup + "/cgroup.procs") {
		pid, _ := strconv.Atoi(word)
		if group, err := syscall.Getpgid(pid); err == nil {
			pages[group] += g.number("proc/"+word+"/statm", 1)
		}
	}
	var largest *child
	g.mu.Lock()
	for group, c := range g.children {
		if largest == nil || pages[group] > pages[largest.cmd.Process.Pid] {
			largest = c
		}
	}
	g.mu.Unlock()
	largest.tooLarge.Store(true)
	_ = syscall.Kill(-largest.cmd.Process.Pid, syscall.SIGKILL)
	<-largest.ended
}
