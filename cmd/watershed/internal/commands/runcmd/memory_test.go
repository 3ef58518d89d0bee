package runcmd

import (
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/watershed-db/watershed/region/base/config"
)

func TestARunTakesTheLeastOfAllLimitsOnItsMemory(t *testing.T) {
	root, data := fstest.MapFS{}, uint64(1<<63-1)
	getLimit := func(resource int, l *syscall.Rlimit) error {
		if resource != syscall.RLIMIT_DATA {
			return syscall.EINVAL
		}
		l.Cur = data
		return nil
	}
	want := func(size config.Size) {
		t.Helper()
		if got := availableMemory(root, getLimit); got != size {
			t.Errorf("%s, want %s", got, size)
		}
	}
	write := func(name, text string) { root[name] = &fstest.MapFile{Data: []byte(text)} }
	want(unknownMemory)
	write("proc/meminfo", "MemTotal:  67108864 kB\nMemFree:  1024 kB\n")
	write("proc/self/cgroup", "0::/pod/run\n")
	write("sys/fs/cgroup/pod/run/memory.max", "max\n")
	want(64 << 30)
	write("sys/fs/cgroup/memory/memory.limit_in_bytes", "2147483648\n")
	want(2 << 30)
	write("sys/fs/cgroup/pod/memory.max", "1073741824\n")
	want(1 << 30)
	write("proc/self/status", "VmSize:  999999 kB\nVmData:  102400 kB\n")
	data = 300 << 20
	want(200<<20 + programMemory)
}
