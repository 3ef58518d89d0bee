package runcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// minRunMemory is the least --memory.
	minRunMemory config.Size = 96 << 20
	// programMemory is what a run takes besides its heap: the pages of its code, its tables and its stacks.
	programMemory config.Size = 48 << 20
	// usualSpill is the size at which a run without --memory moves its state to a file. That is no slower, and leaves the machine to others.
	usualSpill = 16 << 20
	// unknownMemory stands for the memory of a machine that does not tell.
	unknownMemory config.Size = 16 << 30
)

// memoryFlags bound the memory of a run.
type memoryFlags struct {
	memory  config.Size
	tempDir string
}

func (o *memoryFlags) flags(f *pflag.FlagSet) {
	f.Var(&o.memory, "memory", "the memory limit, such as 512MiB; state beyond it spills to temporary files, and the rows stay the same\n"+
		"(default: three quarters of what the machine or container has)")
	f.Lookup("memory").DefValue = "0"
	f.StringVar(&o.tempDir, "temp-dir", "", "the directory for temporary files; none is left behind (default: $TMPDIR, or /tmp)")
}

// limit gives a run its bounds, and the garbage collector too, until restore is called.
func (o *memoryFlags) limit(cfg *bounded.Config) (restore func(), err error) {
	if o.memory != 0 && o.memory < minRunMemory {
		return nil, cli.Usagef("--memory %s: want at least %s", o.memory, minRunMemory)
	}
	if o.tempDir != "" {
		if dir, err := os.Stat(o.tempDir); err != nil || !dir.IsDir() {
			return nil, cli.Usagef("--temp-dir %s: want an existing directory", o.tempDir)
		}
	}
	available := availableMemory(os.DirFS("/"), syscall.Getrlimit)
	if o.memory == 0 {
		o.memory, cfg.SpillBytes, cfg.Generous = available/4*3, usualSpill, true
	}
	o.memory = max(min(o.memory, available)&^(1<<20-1), programMemory+minRunMemory/4)
	cfg.Memory, cfg.TempDir = int64(o.memory-programMemory), o.tempDir
	before := debug.SetMemoryLimit(-1)
	debug.SetMemoryLimit(min(before, cfg.Memory))
	return func() { debug.SetMemoryLimit(before) }, nil
}

// withAdvice says which flag helps against an error, if one of these does.
func (o *memoryFlags) withAdvice(err error) error {
	switch {
	case errors.Is(err, bounded.ErrMemory):
		return fmt.Errorf("%w; the memory limit is %s: raise --memory, or the limit of its machine or container", err, o.memory)
	case errors.Is(err, bounded.ErrTempDir):
		return fmt.Errorf("%w; the state does not fit into memory: set --temp-dir to a directory with free space, or raise --memory", err)
	}
	return err
}

// availableMemory returns the least of the machine's memory, the limits of this process's control groups, and what its own limits leave.
func availableMemory(root fs.FS, getLimit func(int, *syscall.Rlimit) error) config.Size {
	// number returns the number that follows a word in a file, or its first word; 0 if there is none.
	number := func(name, after string) config.Size {
		text, _ := fs.ReadFile(root, name)
		_, rest, _ := strings.Cut(string(text), after)
		n, _ := strconv.ParseInt(append(strings.Fields(rest), "")[0], 10, 64)
		return config.Size(n)
	}
	least := unknownMemory
	if total := number("proc/meminfo", "MemTotal:"); total > 0 {
		least = total << 10
	}
	limits := []string{"sys/fs/cgroup/memory/memory.limit_in_bytes"} // version 1, as a container sees it
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.FieldsSeq(string(groups)) {
		for group, ok := strings.CutPrefix(line, "0::"); ok; group, ok = path.Dir(group), path.Dir(group) != group {
			limits = append(limits, path.Join("sys/fs/cgroup", group, "memory.max"))
		}
	}
	for _, name := range limits {
		if limit := number(name, ""); limit > 0 {
			least = min(least, limit)
		}
	}
	for resource, taken := range map[int]string{syscall.RLIMIT_DATA: "VmData:", syscall.RLIMIT_AS: "VmSize:"} {
		var limit syscall.Rlimit
		if getLimit(resource, &limit) == nil && limit.Cur < 1<<50 { // these count addresses, of which the program has taken many
			least = min(least, config.Size(limit.Cur)-number("proc/self/status", taken)<<10+programMemory)
		}
	}
	return least
}
