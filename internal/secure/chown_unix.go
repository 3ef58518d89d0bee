//go:build unix

package secure

import (
	"os"
	"syscall"
)

// keepOwner gives a file the owner of the one that it replaces, so that a service can read what root has renewed.
func keepOwner(f *os.File, old os.FileInfo) {
	if owner, ok := old.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(owner.Uid), int(owner.Gid)) // only root may
	}
}
