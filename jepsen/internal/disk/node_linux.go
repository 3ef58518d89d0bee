package disk

import (
	"context"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// node is a file or folder. Its exported methods implement the Node interfaces of package fs.
type node struct {
	*fs.LoopbackNode
	disk *Disk
}

func (n *node) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &node{child.(*fs.LoopbackNode), n.disk}
}

func (n *node) inode() uint64 { return n.StableAttr().Ino }

// path returns where a child is in the backing folder, or with "" the node itself.
func (n *node) path(child string) string {
	return filepath.Join(n.disk.backing, n.Path(n.Root()), child)
}

// record does an operation on this folder, and remembers it if it succeeds.
func (n *node) record(op operation, do func() syscall.Errno) syscall.Errno {
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	op.folders[0] = n.inode()
	if op.removal || op.from != "" {
		replaced, err := os.Open(op.path)
		if err != nil && !os.IsNotExist(err) {
			return fs.ToErrno(err)
		}
		op.replaced = replaced
	} else if !n.disk.faults.take(1) {
		return syscall.ENOSPC
	}
	if errno := do(); errno != 0 {
		op.release()
		return errno
	}
	n.disk.names.add(op)
	return 0
}

func (n *node) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (
	child *fs.Inode, handle fs.FileHandle, _ uint32, errno syscall.Errno,
) {
	errno = n.record(operation{path: n.path(name)}, func() syscall.Errno {
		child, handle, _, errno = n.LoopbackNode.Create(ctx, name, syscall.O_RDWR|syscall.O_EXCL, mode, out)
		return errno
	})
	if errno != 0 {
		return nil, nil, 0, errno
	}
	return child, newFile(n.disk, child.StableAttr().Ino, handle.(*fs.LoopbackFile)), 0, 0
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (child *fs.Inode, errno syscall.Errno) {
	errno = n.record(operation{path: n.path(name)}, func() syscall.Errno {
		child, errno = n.LoopbackNode.Mkdir(ctx, name, mode, out)
		return errno
	})
	return child, errno
}

func (n *node) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (child *fs.Inode, errno syscall.Errno) {
	errno = n.record(operation{path: n.path(name)}, func() syscall.Errno {
		child, errno = n.LoopbackNode.Link(ctx, target, name, out)
		return errno
	})
	return child, errno
}

func (n *node) Unlink(ctx context.Context, name string) syscall.Errno {
	return n.record(operation{path: n.path(name), removal: true}, func() syscall.Errno { return n.LoopbackNode.Unlink(ctx, name) })
}

func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno {
	return n.record(operation{path: n.path(name), removal: true}, func() syscall.Errno { return n.LoopbackNode.Rmdir(ctx, name) })
}

func (n *node) Rename(_ context.Context, name string, folder fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	if flags&^unix.RENAME_NOREPLACE != 0 { // that one the kernel has checked
		return syscall.EINVAL
	}
	to := folder.(*node)
	op := operation{folders: [2]uint64{1: to.inode()}, from: n.path(name), path: to.path(newName)}
	return n.record(op, func() syscall.Errno { return fs.ToErrno(syscall.Rename(op.from, op.path)) })
}

// Symlink is refused, like Mknod: only the removal of files and folders can be undone.
func (n *node) Symlink(context.Context, string, string, *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return nil, syscall.EPERM
}

func (n *node) Mknod(context.Context, string, uint32, uint32, *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return nil, syscall.EPERM
}

// Open passes no flag on: the kernel turns O_APPEND into offsets, O_TRUNC into Setattr, and O_SYNC and O_DSYNC into Fsync.
func (n *node) Open(_ context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	access := os.O_RDWR // a write first reads what it replaces
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY {
		access = os.O_RDONLY
	}
	f, err := os.OpenFile(n.path(""), access, 0)
	if err != nil {
		return nil, 0, fs.ToErrno(err)
	}
	return newFile(n.disk, n.inode(), fs.NewLoopbackFileFromOS(f)), 0, 0
}

func (n *node) Setattr(ctx context.Context, handle fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) (errno syscall.Errno) {
	if size, ok := in.GetSize(); ok {
		if handle == nil {
			if handle, _, errno = n.Open(ctx, syscall.O_RDWR); errno != 0 {
				return errno
			}
			defer handle.(*file).Release(ctx)
		}
		if errno := handle.(*file).truncate(ctx, int64(size)); errno != 0 {
			return errno
		}
		in.Valid &^= fuse.FATTR_SIZE
	}
	return n.LoopbackNode.Setattr(ctx, handle, in, out)
}

func (n *node) Statfs(ctx context.Context, out *fuse.StatfsOut) syscall.Errno {
	errno := n.LoopbackNode.Statfs(ctx, out)
	if fault, _ := n.disk.faults.current(); fault.Full && errno == 0 {
		n.disk.faults.hits.Add(1)
		out.Bavail = fault.Free / uint64(out.Bsize)
		out.Bfree = out.Bavail
	}
	return errno
}

func (n *node) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	handle, _, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	return &folder{handle.(listing), n}, 0, 0
}

type listing interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

// folder is an open folder.
type folder struct {
	listing
	node *node
}

func (f *folder) Fsyncdir(ctx context.Context, _ uint32) syscall.Errno {
	d := f.node.disk
	if errno := d.faults.beforeSync(ctx); errno != 0 {
		return errno
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names.sync(f.node.inode())
	return 0
}
