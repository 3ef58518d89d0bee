package keyspace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// defaultIngestBytes is the size of slots at which a write makes database files itself, and at which a time gets its own file.
const defaultIngestBytes = 1 << 20

// maxSublevels is the number of overlapping files in level 0 at which writes wait for compactions.
const maxSublevels = 36

// ingests reports whether a frozen memtable is to be ingested.
func (e *engine) ingests(t *memtable) bool {
	size := int64(0)
	for _, ct := range t.copies {
		size += ct.size()
	}
	return size >= e.ingestBytes && len(t.dropped) == 0 && t.mergesTo(e.ingestBytes)
}

// awaitCompactions returns when level 0 has room. The database makes only batches wait for that, and a batch in place of an ingestion
// would be a second copy of the memtables, just when they are largest.
func (e *engine) awaitCompactions() error {
	for dbOf(e).Metrics().Levels[0].Sublevels >= maxSublevels {
		// Files of ascending keys take a sublevel each if each one touches the next. The database does not compact those.
		levels, _, err := listFiles(e, 0)
		if err != nil || depthOf(levels[0]) < maxSublevels {
			return err
		}
		<-e.compacted
	}
	return nil
}

// depthOf returns how many of some files span one key, at most.
func depthOf(files []tableFile) (most int) {
	for _, f := range files {
		most = max(most, lists.Count(files, func(other tableFile) bool { return other.overlaps(keyRange{f.first, f.first}) }))
	}
	return most
}

// mergesTo reports whether the slots of a frozen memtable still have about a size once their runs are merged.
func (t *memtable) mergesTo(size int64) bool {
	for _, ct := range t.copies {
		for _, tt := range ct.times {
			if size -= tt.mergedSize(); size <= 0 {
				return true
			}
		}
	}
	return false
}

// ingest writes a frozen memtable and its position into files, and has the database ingest them atomically. The slots are in
// order already, so this saves what a batch costs: copying them, sorting them again, and starting a merge for each when
// they are flushed.
//
// A whole file has one sequence number, and a range deletion hides only lower ones. So, as in a memtable, deletions do not
// touch what is added.
func (e *engine) ingest(t *memtable) error {
	if err := e.awaitCompactions(); err != nil {
		return err
	}
	f := &sstableWriter{engine: e, misses: e.smallCache || e.seeks.missMoreThan(t.bytes)}
	err := f.addSlots(t)
	if err == nil {
		err = f.addMeta(t)
	}
	if err = errors.Join(err, f.end()); err == nil {
		err = dbOf(e).Ingest(context.Background(), f.paths)
	}
	if err != nil {
		return fmt.Errorf("ingest SST files into the state store up to Raft index %d: %w", t.last, err) // the store fails, and the next Open removes the files
	}
	return nil
}

// sstableWriter writes keys in ascending order into one file after the other.
type sstableWriter struct {
	engine  *engine
	paths   []string
	writer  *sstable.Writer // nil between two files
	bound   []byte          // the current file ends before this key, if it is not nil
	windows bool            // the current copy has no slot of a table or a global window
	misses  bool            // seeks are likely to miss the cache
}

// moveTo ends the current file if a split lies between it and a key.
func (f *sstableWriter) moveTo(key []byte) error {
	bound := f.engine.splits.fileEnd(key)
	if bytes.Equal(bound, f.bound) {
		return nil
	}
	f.bound = bound
	return f.end()
}

// open returns the current file, or begins one.
func (f *sstableWriter) open() (*sstable.Writer, error) {
	if f.writer != nil {
		return f.writer, nil
	}
	e := f.engine
	path := e.fs.PathJoin(e.dir, fmt.Sprintf("temporary.%06d.dbtmp", len(f.paths))) // the database removes files of such names when it opens
	file, err := e.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	f.paths = append(f.paths, path)
	options := fileOptionsOf(e)
	if f.windows || !f.misses {
		options.BlockSize = largeBlockBytes
	}
	f.writer = sstable.NewWriter(objstorageprovider.NewFileWritable(buffered(file)), options)
	return f.writer, nil
}

// end finishes and syncs the current file, if there is one.
func (f *sstableWriter) end() error {
	w := f.writer
	f.writer = nil
	if w == nil {
		return nil
	}
	return w.Close()
}

func (f *sstableWriter) deleteRange(from, to []byte) error {
	w, err := f.open()
	if err != nil {
		return err
	}
	return w.DeleteRange(from, to)
}

func (f *sstableWriter) addSlots(t *memtable) error {
	for _, c := range slices.SortedFunc(maps.Keys(t.copies), func(a, b Copy) int { return bytes.Compare(appendCopy(nil, a), appendCopy(nil, b)) }) {
		if err := f.addCopy(c, t.copies[c]); err != nil {
			return err
		}
	}
	return nil
}

// addCopy writes a copy. If it has files of its own, they end between times. Most of those overlap no other file, so they are never compacted.
func (f *sstableWriter) addCopy(c Copy, ct *copyTable) error {
	if err := f.moveTo(appendCopy(nil, c)); err != nil {
		return err
	}
	f.windows = ct.times[crdt.MaxTime] == nil
	enough, own := f.engine.ingestBytes, f.engine.splits.ownsFiles(c)
	if ct.isCut {
		if err := f.deleteRange(appendCopy(nil, c), copyEnd(c, ct.cut)); err != nil {
			return err
		}
	}
	held := enough // by the current file; the deletion overlaps all older files, so it stays alone
	for _, time := range slices.Sorted(maps.Keys(ct.times)) {
		size := ct.times[time].size()
		// Files must not overlap each other, so none ends within the deletion.
		if own && (held >= enough || size >= enough) && (!ct.isCut || time > ct.cut) {
			if err := f.end(); err != nil {
				return err
			}
			held = 0
		}
		w, err := f.open()
		if err == nil {
			err = f.engine.writeTime(ct.times[time], appendTime(appendCopy(nil, c), time), ct.inParts, w)
		}
		if err != nil {
			return err
		}
		held += size
	}
	return nil
}

// addMeta adds the small values and the position.
func (f *sstableWriter) addMeta(t *memtable) error {
	if err := f.moveTo([]byte{rowMeta}); err != nil {
		return err
	}
	// A file takes its range deletions in order, and none that overlap.
	cuts := slices.SortedFunc(slices.Values(t.meta.cuts), func(a, b metaCut) int { return bytes.Compare(a.from, b.from) })
	var done []byte
	for _, c := range cuts {
		if bytes.Compare(c.from, done) < 0 {
			c.from = done
		}
		if bytes.Compare(c.from, c.to) >= 0 {
			continue
		}
		if err := f.deleteRange(c.from, c.to); err != nil {
			return err
		}
		done = c.to
	}
	w, err := f.open()
	if err == nil {
		err = t.meta.write(w)
	}
	if err != nil {
		return err
	}
	return w.Set(keyApplied, t.position())
}
