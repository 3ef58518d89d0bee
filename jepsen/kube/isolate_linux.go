package kube

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/jepsen/child"
)

// startIsolated starts the first process of new namespaces. In its user namespace it has the same ids, and no power over the host's kernel.
func startIsolated(cmd *exec.Cmd) (*child.Process, error) {
	ids := []syscall.SysProcIDMap{{Size: 1 << 16}}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS,
		UidMappings: ids, GidMappings: ids, GidMappingsEnableSetgroups: true,
	}
	return child.StartWith(cmd, func() error {
		// A user namespace can't drop the mounts that it inherits, so this thread drops those of the host's cgroups for it.
		runtime.LockOSThread() // for good: it ends with its goroutine
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return fmt.Errorf("make a mount namespace: %w", err)
		}
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			return fmt.Errorf("make mounts private: %w", err)
		}
		if err := unix.Unmount(cgroupRoot, unix.MNT_DETACH); err != nil {
			return fmt.Errorf("unmount %s: %w", cgroupRoot, err)
		}
		return cmd.Start()
	})
}

// startJanitor starts a process that Ctrl-C does not reach.
func startJanitor(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd.Start()
}

// mountMachine gives the namespaces the files of a machine. Of the host's root file system and kernel settings, only folder stays writable.
func mountMachine(folder string, groups []cgroup) error {
	type mount struct {
		source, target, kind string
		flags                uintptr
		options              string
	}
	const plain = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	bind := func(source, target string) mount { return mount{source: source, target: target, flags: unix.MS_BIND} }
	mounts := []mount{
		{"proc", "/proc", "proc", plain, ""},
		bind("/proc/sys", "/proc/sys"),
		bind("/proc/sys/net", "/proc/sys/net"), // these belong to the network namespace
		{"sysfs", "/sys", "sysfs", plain | unix.MS_RDONLY, ""},
		{"tmpfs", cgroupRoot, "tmpfs", plain, ""},
		bind(folder, folder),
		bind(filepath.Join(folder, "lib"), "/var/lib"),
		bind(filepath.Join(folder, "log"), "/var/log"),
		{"tmpfs", "/run", "tmpfs", 0, ""},
	}
	for _, g := range groups {
		mounts = append(mounts, mount{"cgroup", filepath.Join(cgroupRoot, g.controllers), "cgroup", plain, g.controllers})
	}
	for _, m := range mounts {
		err := os.MkdirAll(m.target, 0o755)
		if err == nil && m.flags&unix.MS_BIND != 0 {
			err = os.MkdirAll(m.source, 0o755)
		}
		if err == nil {
			err = unix.Mount(m.source, m.target, m.kind, m.flags, m.options)
		}
		if err != nil {
			return fmt.Errorf("mount %s: %w", m.target, err)
		}
	}
	for _, path := range []string{"/", "/proc/sys"} {
		if err := unix.MountSetattr(unix.AT_FDCWD, path, 0, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
			return fmt.Errorf("make %s read-only: %w", path, err)
		}
	}
	if err := unix.Sethostname([]byte(machineName)); err != nil {
		return fmt.Errorf("set the host name: %w", err)
	}
	return unix.Mount("", "/", "", unix.MS_REC|unix.MS_SHARED, "") // a kubelet's mounts must reach the containers
}
