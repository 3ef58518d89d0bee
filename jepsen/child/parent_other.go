//go:build !linux

package child

import "os/exec"

// dieWithParent does nothing on systems that don't support it.
func dieWithParent(*exec.Cmd) {}
