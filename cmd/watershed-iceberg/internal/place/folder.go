package place

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/objects"
)

// folder is a Place in a file system, by its clean absolute path. It is never created: it may be a file system that is not mounted.
type folder string

func (f folder) path(key string) string { return filepath.Join(string(f), filepath.FromSlash(key)) }

// explain gives a missing file its error. That it is missing means something only while the folder itself is there.
func (f folder) explain(key string, err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(string(f)); err != nil {
		return fmt.Errorf("the directory given by --files or --archive must exist: %w", err)
	}
	return fmt.Errorf("%s: %w", f.path(key), objects.ErrNotFound)
}

// URL implements Place.
func (f folder) URL(key string) string { return "file://" + filepath.ToSlash(f.path(key)) }

// Properties implements Place.
func (folder) Properties() map[string]string { return map[string]string{} }

// entries returns what is in a folder, by name. As in a bucket, a missing one is empty.
func (f folder) entries(prefix string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(f.path(prefix))
	if err = f.explain(prefix, err); errors.Is(err, objects.ErrNotFound) {
		return nil, nil
	}
	return entries, err
}

// Folders implements Place.
func (f folder) Folders(_ context.Context, prefix string) (names []string, err error) {
	entries, err := f.entries(prefix)
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// List implements Place.
func (f folder) List(_ context.Context, prefix, after string, each func(string) bool) error {
	_, err := f.list(prefix, after, each)
	return err
}

func (f folder) list(prefix, after string, each func(string) bool) (more bool, err error) {
	entries, err := f.entries(prefix)
	more = true
	for i := 0; i < len(entries) && more && err == nil; i++ {
		if key := prefix + entries[i].Name(); entries[i].IsDir() {
			more, err = f.list(key+"/", after, each)
		} else if key > after {
			more = each(key)
		}
	}
	return more, err
}

// Read implements Place.
func (f folder) Read(ctx context.Context, key string, max int) ([]byte, error) {
	content, size, err := f.ReadEnd(ctx, key, max)
	if size > int64(max) {
		return nil, fmt.Errorf("read %s: %w: it has %d bytes, and the limit is %d; check that no other program has replaced the file", f.path(key), objects.ErrTooBig, size, max)
	}
	return content, err
}

// ReadEnd implements Place.
func (f folder) ReadEnd(_ context.Context, key string, n int) ([]byte, int64, error) {
	file, err := os.Open(f.path(key))
	if err != nil {
		return nil, 0, f.explain(key, err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, 0, err
	}
	end := make([]byte, min(info.Size(), int64(n)))
	_, err = file.ReadAt(end, info.Size()-int64(len(end)))
	return end, info.Size(), err
}

// ensure creates the folder of a key, which is directly below this one.
func (f folder) ensure(key string) (dir string, err error) {
	dir = filepath.Dir(f.path(key))
	if err := os.Mkdir(dir, 0o777); errors.Is(err, fs.ErrExist) {
		return dir, nil
	} else if err != nil {
		return "", err
	}
	return dir, durable.SyncFolder(string(f))
}

// Create implements Place. It links a finished draft to its name. Unlike a rename, that fails if the name is taken.
func (f folder) Create(_ context.Context, key string, content []byte) error {
	dir, err := f.ensure(key)
	if err != nil {
		return err
	}
	draft := filepath.Join(dir, "."+rand.Text())
	defer os.Remove(draft)
	if err := durable.Write(draft, content, 0o666); err != nil {
		return err
	}
	if err := os.Link(draft, f.path(key)); errors.Is(err, fs.ErrExist) {
		return objects.ErrExists
	} else if err != nil {
		return err
	}
	return durable.SyncFolder(dir)
}

// Move implements Place.
func (f folder) Move(_ context.Context, from, to string) error {
	if _, err := f.ensure(to); err != nil {
		return err
	}
	if err := os.Rename(f.path(from), f.path(to)); err != nil {
		return f.explain(from, err)
	}
	return durable.SyncFolder(filepath.Dir(f.path(from)))
}

// Close implements Place.
func (folder) Close() {}
