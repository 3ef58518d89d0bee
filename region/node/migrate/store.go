package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// Suffixes of directories beside a converted checkpoint.
const (
	unfinishedSuffix = ".part"
	workSuffix       = ".work"
	convertedSuffix  = ".converted"
	replacedSuffix   = ".replaced"
)

// source is what a conversion reads, and never changes.
type source struct {
	dir    string // a store's data or a checkpoint; "" for an empty store
	format uint32 // of that
	config *shard.Config
	// commands calls each with the rest of the log. It is nil for a checkpoint.
	commands func(each func(index uint64, command []byte) error) error
}

// convert writes the checkpoint that a source becomes at an index into the directory to, which exists only once it is whole. It shares
// the source's tables, so it needs little space.
func (s source) convert(ctx context.Context, index uint64, to string) (chain crdt.Hash, err error) {
	work, unfinished := to+workSuffix, to+unfinishedSuffix
	clean := func() error { return errors.Join(os.RemoveAll(work), os.RemoveAll(unfinished)) }
	if err := clean(); err != nil {
		return chain, err
	}
	err = withStore(work, func(store *keyspace.Store) error {
		if err := s.load(ctx, store, index); err != nil {
			return err
		}
		_, _, err := store.Checkpoint(unfinished)
		return err
	})
	if err == nil {
		_, chain, err = keyspace.CheckpointIndex(readOnly{vfs.Default}, unfinished)
	}
	if err == nil {
		err = publish(unfinished, to)
	}
	return chain, cmp.Or(err, clean())
}

// load fills an empty store with the converted state.
func (s source) load(ctx context.Context, store *keyspace.Store, index uint64) error {
	if s.dir != "" {
		if err := store.Restore(s.dir); err != nil {
			return err
		}
	}
	r, err := newReplay(store, s.config, s.format)
	if err == nil && s.commands != nil {
		err = s.commands(func(index uint64, command []byte) error { return cmp.Or(ctx.Err(), r.apply(index, command)) })
	}
	if err != nil {
		return err
	}
	return r.finish(index)
}

// withStore calls use with the store in dir. If the disk fails, it returns without waiting, since the database would try a full disk
// again for ever. The process must then end.
func withStore(dir string, use func(*keyspace.Store) error) error {
	ended := make(chan error, 2) // by a failure, and by the return
	go func() {
		store, err := keyspace.Open(keyspace.Options{Dir: dir, Fatal: func(err error) { ended <- err }})
		if err == nil {
			err = errors.Join(use(store), store.Close())
		}
		ended <- err
	}()
	return <-ended
}

// Checkpoint converts the checkpoint of a shard in dir, if this build can't run it. It returns the index of the checkpoint's last
// command, which the conversion raises by one. Every node gets the same result. After a crash it is to be repeated.
func Checkpoint(ctx context.Context, dir string, logger hclog.Logger) (index uint64, err error) {
	converted, replaced := dir+convertedSuffix, dir+replacedSuffix
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // a crash has come between the two renames below
		if err := publish(converted, dir); err != nil {
			return 0, err
		}
	}
	if err := errors.Join(os.RemoveAll(converted), os.RemoveAll(replaced)); err != nil {
		return 0, err
	}
	h, index, _, err := readHistory(readOnly{vfs.Default}, dir)
	if err != nil || index == 0 || !h.needsConversion() {
		return index, err
	}
	logger.Info("converting a checkpoint to the newest storage format", "format", h.format)
	if _, err := (source{dir: dir, format: h.format}).convert(ctx, index+1, converted); err != nil {
		return 0, fmt.Errorf("convert a checkpoint of storage format %d: %w", h.format, err)
	}
	if err := os.Rename(dir, replaced); err != nil {
		return 0, err
	}
	if err := publish(converted, dir); err != nil {
		return 0, err
	}
	return index + 1, os.RemoveAll(replaced)
}
