package disk

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
)

// maxOperations bounds the operations that can be undone. Older ones are durable, as a journal commits by itself.
const maxOperations = 256

// unsyncedNames remembers the operations on folders that are not durable yet.
type unsyncedNames struct {
	log []operation
}

// operation is a creation, link, rename or removal. Its paths are those of its time, so operations are undone last to first.
type operation struct {
	folders  [2]uint64 // the inodes of the folders that it changed
	path     string
	from     string   // of a rename
	replaced *os.File // what was at path before, if anything; open, so that its content stays
	removal  bool
}

func (u *unsyncedNames) add(op operation) {
	u.log = append(u.log, op)
	u.commit(max(0, len(u.log)-maxOperations))
}

// sync makes the operations on a folder durable, and so all before them.
func (u *unsyncedNames) sync(folder uint64) {
	for i, op := range slices.Backward(u.log) {
		if slices.Contains(op.folders[:], folder) {
			u.commit(i + 1)
			return
		}
	}
}

// commit makes the first n operations durable.
func (u *unsyncedNames) commit(n int) {
	for _, op := range u.log[:n] {
		op.release()
	}
	u.log = slices.Delete(u.log, 0, n)
}

// lose undoes all operations, or those from a random one on, and returns their number.
func (u *unsyncedNames) lose(random *rand.Rand) (int, error) {
	defer u.commit(len(u.log))
	lost := u.log[random.IntN(2)*random.IntN(len(u.log)+1):]
	for _, op := range slices.Backward(lost) {
		if err := op.undo(); err != nil {
			return 0, err
		}
	}
	return len(lost), nil
}

func (op operation) release() {
	if op.replaced != nil {
		_ = op.replaced.Close() // it was only read
	}
}

func (op operation) undo() (err error) {
	if op.from != "" {
		err = os.Rename(op.path, op.from)
	} else if !op.removal {
		err = os.Remove(op.path)
	}
	if err != nil || op.replaced == nil {
		return err
	}
	return revive(op.replaced, op.path)
}

// revive puts a removed file or empty folder back. The file is a copy, since one without a name can't be linked.
func revive(removed *os.File, path string) error {
	info, err := removed.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return os.Mkdir(path, info.Mode()&fs.ModePerm)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode())
	if err != nil {
		return err
	}
	_, err = io.Copy(f, removed)
	return errors.Join(err, f.Close())
}
