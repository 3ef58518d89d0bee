package disk

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/lists"
)

const (
	sectorSize = 512
	pageSize   = 4096

	// Beyond these limits files are synced unasked, as the kernel writes back a cache that grows.
	maxDirtyFiles = 128
	maxOldPages   = 16 << 20 / pageSize
)

// unsyncedData remembers what files held at their last sync.
type unsyncedData struct {
	files    []*dirtyFile // the oldest first
	oldPages int          // in all files
}

// dirtyFile is a file that has changed since its last sync.
type dirtyFile struct {
	inode uint64
	file  *os.File         // a descriptor of its own, since the file may be closed, renamed or removed
	size  int64            // at the last sync
	old   map[int64][]byte // by offset, the changed pages below size; an append needs none
}

// change is called before the bytes from start to end of the open file fd change. The file now has the given size.
func (u *unsyncedData) change(inode uint64, fd int, size, start, end int64) error {
	i := u.index(inode)
	if i < 0 {
		own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			return err
		}
		i = len(u.files)
		u.files = append(u.files, &dirtyFile{inode, os.NewFile(uintptr(own), "unsynced file"), size, map[int64][]byte{}})
	}
	f := u.files[i]
	for at := start - start%pageSize; at < min(end, f.size) && u.oldPages <= maxOldPages; at += pageSize {
		if f.old[at] == nil {
			page, err := f.page(at)
			if err != nil {
				return err
			}
			f.old[at] = page
			u.oldPages++
		}
	}
	if u.oldPages > maxOldPages {
		u.sync(inode)
	}
	if len(u.files) > maxDirtyFiles {
		u.sync(u.files[0].inode)
	}
	return nil
}

func (u *unsyncedData) index(inode uint64) int {
	return slices.IndexFunc(u.files, func(f *dirtyFile) bool { return f.inode == inode })
}

// sync makes a file's content durable.
func (u *unsyncedData) sync(inode uint64) {
	if i := u.index(inode); i >= 0 {
		u.oldPages -= len(u.files[i].old)
		_ = u.files[i].file.Close() // it has no buffer
		u.files = slices.Delete(u.files, i, i+1)
	}
}

func (u *unsyncedData) syncAll() {
	for len(u.files) > 0 {
		u.sync(u.files[0].inode)
	}
}

// lose undoes changes as a power loss does, and returns how many bytes it undid.
func (u *unsyncedData) lose(random *rand.Rand) (lost int64, err error) {
	defer u.syncAll()
	for _, f := range u.files {
		n, err := f.lose(random)
		if err != nil {
			return lost, err
		}
		lost += n
	}
	return lost, nil
}

func (f *dirtyFile) lose(random *rand.Rand) (lost int64, err error) {
	info, err := f.file.Stat()
	if err != nil {
		return 0, err
	}
	pages := lists.SortedKeys(f.old)
	for at := (f.size + pageSize - 1) / pageSize * pageSize; at < info.Size(); at += pageSize {
		pages = append(pages, at)
	}
	size, kept := f.size, func(int64) int64 { return 0 } // kept says how many bytes of a page have reached the disk
	switch way := random.IntN(3); {
	case way == 1: // some pages
		size, kept = info.Size(), func(int64) int64 { return pageSize * random.Int64N(2) }
	case way == 2 && len(pages) > 0 && info.Size() >= f.size: // a torn tail; a truncation does not tear
		tear := pages[random.IntN(len(pages))] + sectorSize*random.Int64N(pageSize/sectorSize)
		size, kept = max(f.size, min(tear, info.Size())), func(at int64) int64 { return min(max(tear-at, 0), pageSize) }
	}
	for _, at := range pages {
		n, err := f.restore(at, kept(at), min(pageSize, max(f.size, info.Size())-at))
		if err != nil {
			return lost, err
		}
		lost += n
	}
	return lost, f.file.Truncate(size)
}

// restore puts back the bytes from start to end of a page, and returns their number unless they were the same.
func (f *dirtyFile) restore(at, start, end int64) (int64, error) {
	old := f.old[at]
	if old == nil {
		old = make([]byte, pageSize)
	}
	now, err := f.page(at)
	if err != nil || start >= end || bytes.Equal(old[start:end], now[start:end]) {
		return 0, err
	}
	n, err := f.file.WriteAt(old[start:end], at+start)
	return int64(n), err
}

// page reads a page, with zeros past the end of the file.
func (f *dirtyFile) page(at int64) ([]byte, error) {
	page := make([]byte, pageSize)
	if _, err := f.file.ReadAt(page, at); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return page, nil
}
