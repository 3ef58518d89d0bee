package disk

import (
	"errors"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

func (d *Disk) mount() error {
	if kernel.Running() {
		return d.mountSimulated()
	}
	root, err := fs.NewLoopbackRoot(d.backing)
	if err != nil {
		return err
	}
	cached := time.Second
	files := fs.NewNodeFS(&node{root.(*fs.LoopbackNode), d}, &fs.Options{EntryTimeout: &cached, AttrTimeout: &cached})
	syscall.ForkLock.RLock() // no child starts before hideDevices
	// Without EnableLocks the kernel keeps the locks itself.
	server, err := fuse.NewServer(files, d.at, &fuse.MountOptions{
		FsName:                   "watershed-disk",
		DirectMountStrict:        true,
		DisabledCapabilities:     fuse.CAP_PASSTHROUGH, // writes would go past this process
		DisableSplice:            true,
		DisableXAttrs:            true, // else each write asks for one
		DisableReadDirPlus:       true,
		ExplicitDataCacheControl: true, // a write does not empty the file's cache

		Logger:       hclog.NewNullLogger().StandardLogger(nil),    // it would report a forced unmount
		PanicHandler: func(cause any) fuse.Status { panic(cause) }, // else a defect here would pass for a fault of the disk
	})
	hideDevices()
	syscall.ForkLock.RUnlock()
	if err != nil {
		return err
	}
	served := make(chan struct{})
	go func() {
		defer close(served)
		server.Serve()
	}()
	d.unmount = func() error {
		// MNT_FORCE ends the connection although a file is open, or another mount namespace has a copy of the mount.
		err := unix.Unmount(d.at, unix.MNT_FORCE|unix.MNT_DETACH)
		if errors.Is(err, unix.EPERM) { // older kernels refuse it in a user namespace
			err = unix.Unmount(d.at, 0)
		}
		if err == nil {
			<-served
		}
		return err
	}
	if err := server.WaitMount(); err != nil {
		return errors.Join(err, d.detach())
	}
	return nil
}

// hideDevices keeps children from inheriting /dev/fuse, which package fuse opens without O_CLOEXEC. A child that holds it
// would wait forever for an answer once this process has died.
func hideDevices() {
	open, _ := os.ReadDir("/proc/self/fd")
	for _, entry := range open {
		target, _ := os.Readlink("/proc/self/fd/" + entry.Name())
		if fd, err := strconv.Atoi(entry.Name()); err == nil && target == "/dev/fuse" {
			syscall.CloseOnExec(fd)
		}
	}
}
