package kube

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

const cgroupRoot = "/sys/fs/cgroup"

// controllers are those of cgroup v1 that a kubelet and its containers need.
var controllers = []string{"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "blkio", "pids"}

// cgroup is a group in one hierarchy.
type cgroup struct {
	controllers string // of the hierarchy, with commas between them
	folder      string
}

// ownCgroups returns those of this process that have any of the controllers.
func ownCgroups() (groups []cgroup, _ error) {
	table, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	missing := slices.Clone(controllers)
	for line := range strings.Lines(string(table)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		names, before := strings.Split(fields[1], ","), len(missing)
		missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(names, name) })
		if len(missing) < before {
			groups = append(groups, cgroup{fields[1], filepath.Join(cgroupRoot, names[0], fields[2])})
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("the cluster needs cgroup v1, and this machine lacks its controllers %s", strings.Join(missing, ", "))
	}
	return groups, nil
}

// below returns a group in g, which does not exist yet.
func (g cgroup) below(name string) cgroup {
	return cgroup{g.controllers, filepath.Join(g.folder, name)}
}

func (g cgroup) has(controller string) bool {
	return slices.Contains(strings.Split(g.controllers, ","), controller)
}

func (g cgroup) set(file string, value any) error {
	return os.WriteFile(filepath.Join(g.folder, file), fmt.Append(nil, value), 0)
}

// create makes the group, with all that its parent may use.
func (g cgroup) create() error {
	if err := os.Mkdir(g.folder, 0o755); err != nil {
		return err
	}
	var errs []error
	if g.has("cpu") { // by default all its processes together would weigh as much as one other
		errs = append(errs, g.set("cpu.shares", 1024*runtime.NumCPU()))
	}
	if g.has("cpuset") { // a new one is empty
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			all, err := os.ReadFile(filepath.Join(filepath.Dir(g.folder), file))
			errs = append(errs, err, g.set(file, string(all)))
		}
	}
	return errors.Join(errs...)
}
