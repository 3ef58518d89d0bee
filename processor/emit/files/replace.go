package files

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	random "math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/objects"
)

// replaceWithin bounds the wait for other processes that replace the same file.
const replaceWithin = 30 * time.Second

// errOvertaken says that another writer has removed this one's draft.
var errOvertaken = errors.New("other writers keep replacing the file concurrently: if this persists, check whether another deployment writes to the same path")

// Replace implements store. No writer waits for another, since that one may be frozen.
//
// A writer creates a draft, removes the drafts of all others, compares the file, and renames its draft to the file. Of two writers, at
// least one finds the other's draft. So the other's rename either precedes the comparison, or fails.
func (f folder) Replace(ctx context.Context, key string, body []byte, old objects.Tag, ready func() error) (objects.Tag, error) {
	if err := f.ensure(f.drafts(key)); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, replaceWithin)
	defer cancel()
	lock, err := shareLock(ctx, f.path(key)+".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	for {
		err := f.attempt(key, body, old, ready)
		if err == nil {
			return tagOf(body), durable.SyncFolder(filepath.Dir(f.path(key)))
		}
		if !errors.Is(err, errOvertaken) || !clock.Sleep(ctx, random.N(10*time.Millisecond)) {
			return "", err
		}
	}
}

func (f folder) attempt(key string, body []byte, old objects.Tag, ready func() error) error {
	if err := f.compare(key, old); err != nil { // so that a writer that is out of date disturbs nobody
		return err
	}
	draft, err := f.draft(key, body)
	if err == nil {
		err = ready()
	}
	if err == nil {
		err = f.clear(key, draft, old)
	}
	if err != nil {
		_ = os.Remove(draft) // or the next writer does
		return err
	}
	if err = os.Rename(draft, f.path(key)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write %s: %w", key, errOvertaken)
	}
	return err
}

// drafts returns the folder of a file's drafts.
func (f folder) drafts(key string) string { return f.path(key) + ".drafts" }

// draft writes a new draft, and returns its path.
func (f folder) draft(key string, body []byte) (string, error) {
	path := filepath.Join(f.drafts(key), rand.Text())
	file, err := os.Create(path)
	if err == nil {
		err = writeAndSync(file, body)
	}
	return path, err
}

// clear clears the way for a draft: it removes all others, and then compares the file.
func (f folder) clear(key, draft string, old objects.Tag) error {
	all, err := os.ReadDir(f.drafts(key))
	if err != nil {
		return err
	}
	for _, other := range all {
		if other.Name() == filepath.Base(draft) {
			continue
		}
		if err := os.Remove(filepath.Join(f.drafts(key), other.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return f.compare(key, old)
}

// compare fails with objects.ErrExists unless a file has a tag.
func (f folder) compare(key string, want objects.Tag) error {
	_, tag, err := f.Get(context.Background(), key, maxHead)
	if err != nil && !errors.Is(err, objects.ErrNotFound) {
		return err
	}
	if tag != want {
		return fmt.Errorf("write %s: %w", key, objects.ErrExists)
	}
	return nil
}

// shareLock takes a shared lock on a file until it is closed. It keeps out older builds, which know no drafts and take an exclusive one.
func shareLock(ctx context.Context, path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, err
	}
	for {
		switch err := unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB); {
		case err == nil:
			return file, nil
		case !errors.Is(err, unix.EWOULDBLOCK):
			return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), file.Close())
		case !clock.Sleep(ctx, 5*time.Millisecond):
			return nil, errors.Join(fmt.Errorf("the file sink can't commit, because a node of an older build keeps %s locked: if that node hangs, kill its process", path), file.Close())
		}
	}
}
