package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// checkpoint is a machine's checkpoint on its way into the snapshot store.
type checkpoint struct {
	fs    vfs.FS
	dir   string
	index uint64
}

// NewCheckpoint returns the checkpoint in dir, whose last command is index, for Raft to persist in a Store.
func NewCheckpoint(fsys vfs.FS, dir string, index uint64) raft.FSMSnapshot {
	return &checkpoint{fs: fsys, dir: dir, index: index}
}

// Persist moves the checkpoint into the snapshot.
func (c *checkpoint) Persist(sink raft.SnapshotSink) error {
	s, ok := sink.(*snapshotSink)
	if !ok {
		return fmt.Errorf("internal error: the Raft snapshot sink has the unexpected type %T", sink)
	}
	return s.adopt(c.dir, c.index)
}

// Release removes what was not moved.
func (c *checkpoint) Release() { _ = c.fs.RemoveAll(c.dir) } // or at the next start

// StateOf returns the folder and the last command of the checkpoint in an archive that a Store has opened. The folder
// stays until the archive is closed.
func StateOf(archive io.ReadCloser) (dir string, index uint64, err error) {
	if w, ok := archive.(raft.ReadCloserWrapper); ok { // Raft counts what is read
		archive = w.WrappedReadCloser()
	}
	s, ok := archive.(*snapshotReader)
	if !ok {
		return "", 0, fmt.Errorf("internal error: the Raft snapshot to restore has the unexpected type %T", archive)
	}
	return s.dir, s.index, nil
}

// Seed makes a snapshot from a copy of the checkpoint in dir, whose last command is index.
func (s *Store) Seed(dir string, index uint64, meta raft.SnapshotMeta) error {
	created, err := s.Create(raft.SnapshotVersionMax, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	sink := created.(*snapshotSink)
	copied := sink.dir + "-copy"
	err = linkTree(dir, copied)
	if err == nil {
		err = sink.adopt(copied, index)
	}
	if err == nil {
		err = sink.Close()
	}
	if err != nil {
		return errors.Join(err, sink.Cancel(), os.RemoveAll(copied))
	}
	return nil
}

// linkTree copies a folder of immutable files, with hard links where possible.
func linkTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		if entry.IsDir() {
			return os.MkdirAll(target, 0o755)
		}
		if os.Link(path, target) == nil {
			return nil
		}
		return copyFile(path, target)
	})
}

func copyFile(from, to string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
