package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Loading gigabytes through Kafka takes a quarter of an hour. What a restart has to cope with is the state on disk, so most of it
// is written into the shards' databases directly, while no node runs: slots like one that is there, of other keys, which
// come before all others. All replicas of a shard link the same files, so that the disk needs room for one of each.

const (
	bulkTable = 64 << 20 // bytes of one table
	// storeMerger is the name of the merge operator that the databases were made with.
	storeMerger = "watershed.cell.v1"
)

// addBulk adds so many bytes to the state of every node of a deployment that is halted.
func (d *deployment) addBulk(ctx context.Context, bytes int64) error {
	for shard := range d.shards {
		stores, err := filepath.Glob(filepath.Join(d.dir, region, region+"-*", "data", "shards", fmt.Sprintf("%04d", shard)))
		if err != nil || len(stores) == 0 {
			return errors.Join(err, fmt.Errorf("no store of shard %d in %s", shard, d.dir))
		}
		var tables []string
		for i, store := range stores {
			pointer, err := os.ReadFile(filepath.Join(store, "CURRENT"))
			if err != nil {
				return err
			}
			err = withStore(filepath.Join(store, strings.TrimSpace(string(pointer))), func(db *pebble.DB, o *pebble.Options) (err error) {
				if i == 0 {
					if tables, err = writeBulk(db, o, d.dir, shard, d.shards, bytes/int64(d.shards)); err != nil {
						return err
					}
				}
				return ingest(ctx, db, tables, i)
			})
			if err != nil {
				return fmt.Errorf("add to %s: %w", store, err)
			}
		}
		for _, t := range tables {
			if err := os.Remove(t); err != nil {
				return err
			}
		}
	}
	return nil
}

func withStore(dir string, do func(*pebble.DB, *pebble.Options) error) error {
	o := &pebble.Options{DisableWAL: true, DisableAutomaticCompactions: true, ErrorIfNotExists: true, Logger: quietLogger{},
		Merger: &pebble.Merger{Name: storeMerger, Merge: func(_, value []byte) (pebble.ValueMerger, error) {
			return oneOperand(value), nil
		}}}
	o.EnsureDefaults()
	db, err := pebble.Open(dir, o)
	if err != nil {
		return err
	}
	return errors.Join(do(db, o), db.Close())
}

// ingest has a database take links to tables.
func ingest(ctx context.Context, db *pebble.DB, tables []string, replica int) error {
	var links []string
	for _, t := range tables {
		link := fmt.Sprintf("%s.%d", t, replica)
		if err := os.Link(t, link); err != nil {
			return err
		}
		links = append(links, link)
	}
	return db.Ingest(ctx, links) // which removes them
}

// writeBulk writes tables of slots like the first one of a database that is as large as any.
func writeBulk(db *pebble.DB, o *pebble.Options, dir string, shard, shards int, bytes int64) (tables []string, err error) {
	copyOf, slot, cell, err := firstSlot(db)
	if err != nil {
		return nil, err
	}
	var w *sstable.Writer
	written, n := int64(0), 0
	for ; written < bytes; n++ {
		user := crdt.Text(fmt.Sprintf("bulk-%09d", n)).AppendKey(nil)
		if keyspace.ShardOf(user, shards) != keyspace.ShardID(shard) {
			continue
		}
		if w == nil {
			name := filepath.Join(dir, fmt.Sprintf("bulk-%d-%d.sst", shard, len(tables)))
			f, err := vfs.Default.Create(name, vfs.WriteCategoryUnspecified)
			if err != nil {
				return nil, err
			}
			options := o.MakeWriterOptions(6, db.FormatMajorVersion().MaxTableFormat())
			options.Compression = sstable.NoCompression
			w, tables = sstable.NewWriter(objstorageprovider.NewFileWritable(f), options), append(tables, name)
		}
		slot.Key = user
		if err := w.Set(keyspace.AppendDataKey(nil, copyOf, slot), cell); err != nil {
			return nil, errors.Join(err, w.Close())
		}
		if written += int64(len(cell)); written/bulkTable != (written-int64(len(cell)))/bulkTable || written >= bytes {
			if err := w.Close(); err != nil {
				return nil, err
			}
			w = nil
		}
	}
	return tables, nil
}

// firstSlot returns the first slot of a database.
func firstSlot(db *pebble.DB) (keyspace.Copy, crdt.Slot, []byte, error) {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte("d"), UpperBound: []byte("e")})
	if err != nil {
		return keyspace.Copy{}, crdt.Slot{}, nil, err
	}
	defer it.Close()
	if !it.First() {
		return keyspace.Copy{}, crdt.Slot{}, nil, errors.Join(it.Error(), errors.New("it has no slots"))
	}
	copyOf, slot, err := keyspace.ParseDataKey(append([]byte(nil), it.Key()...))
	return copyOf, slot, append([]byte(nil), it.Value()...), err
}

// oneOperand is a merge that keeps what it began with: one of several operands is a slot as good as their sum.
type oneOperand []byte

func (oneOperand) MergeNewer([]byte) error { return nil }
func (oneOperand) MergeOlder([]byte) error { return nil }

func (o oneOperand) Finish(bool) ([]byte, io.Closer, error) { return o, nil, nil }

// quietLogger discards a database's log, except for fatal errors.
type quietLogger struct{}

func (quietLogger) Infof(string, ...any)  {}
func (quietLogger) Errorf(string, ...any) {}
func (quietLogger) Fatalf(format string, args ...any) {
	panic(fmt.Sprintf(format, args...))
}

// grow halts the region, adds to every node's state, and starts it again. It returns how long that took to be ready.
func (c *loadedRegion) grow(ctx context.Context, bytes int64) (time.Duration, error) {
	c.halt()
	if err := c.addBulk(ctx, bytes); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := c.start(ctx); err != nil {
		return 0, err
	}
	took := time.Since(start)
	return took, c.taken(ctx)
}
