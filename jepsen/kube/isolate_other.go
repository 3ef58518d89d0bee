//go:build !linux

package kube

import (
	"errors"
	"os/exec"

	"github.com/watershed-db/watershed/jepsen/child"
)

var errNoLinux = errors.New("a kubelet needs Linux")

func startIsolated(*exec.Cmd) (*child.Process, error) { return nil, errNoLinux }

func startJanitor(*exec.Cmd) error { return errNoLinux }

func mountMachine(string, []cgroup) error { return errNoLinux }
