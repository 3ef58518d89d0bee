package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// ReadCheckpoint calls look with a view of the checkpoint in dir. The view is valid during the call, and must not be closed.
func ReadCheckpoint(fsys vfs.FS, dir string, look func(*View) error) error {
	_, err := inspect(fsys, dir, func(db *pebble.DB, at position) error {
		v := &View{snap: db.NewSnapshot(), seeks: new(seekSampler), at: at}
		return errors.Join(look(v), v.snap.Close())
	})
	return err
}

// AllParts stands for the number of a part, where each one gets a row.
const AllParts = -1

// Divider says where the rows of a checkpoint go. Parts are numbered from 0.
type Divider interface {
	// Small puts what the parts get of a small value. Its arguments are valid during the call, and put copies its own.
	Small(key, value []byte, put func(part int, key, value []byte)) error
	// Finish puts what depends on all small values.
	Finish(put func(part int, key, value []byte))
	// Slot returns the part that gets a slot, or false for none.
	Slot(c Copy, s crdt.Slot) (part int, ok bool, err error)
}

// Divide writes a checkpoint into each of the folders, which must not exist, from a view that ReadCheckpoint has given. All have the view's
// index. Their chains cover their rows, so replicas that were given different rows notice it.
func (v *View) Divide(fsys vfs.FS, dirs []string, d Divider) (err error) {
	var parts []*dividedPart
	defer func() {
		for _, p := range parts {
			err = errors.Join(err, p.close())
		}
	}()
	for _, dir := range dirs {
		p, err := openPart(fsys, dir, v.at.chain)
		if err != nil {
			return err
		}
		parts = append(parts, p)
	}
	it, err := snapshotOf(v.snap).NewIter(nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	var failed error
	put := func(part int, key, value []byte) {
		to := parts
		if part != AllParts {
			to = parts[part : part+1]
		}
		for i := 0; i < len(to) && failed == nil; i++ {
			failed = to[i].put(key, value)
		}
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			err = divideRow(d, it.Key(), value, put)
		}
		if err := errors.Join(err, failed); err != nil {
			return err
		}
	}
	d.Finish(put)
	if err := errors.Join(it.Error(), failed); err != nil {
		return err
	}
	for _, p := range parts {
		if err := p.finish(v.at.index); err != nil {
			return err
		}
	}
	return nil
}

func divideRow(d Divider, key, value []byte, put func(part int, key, value []byte)) error {
	if isMeta(key) {
		return d.Small(key, value, put)
	}
	if bytes.Equal(key, keyFormat) || bytes.Equal(key, keyApplied) {
		return nil
	}
	c, slot, err := ParseDataKey(key)
	if err != nil {
		return err
	}
	part, ok, err := d.Slot(c, slot)
	if ok && err == nil {
		put(part, key, value)
	}
	return err
}

// dividedBatch is how many bytes a part gathers before it writes them. There may be a thousand parts.
const dividedBatch = 256 << 10

// dividedPart is a checkpoint that Divide is writing.
type dividedPart struct {
	engine *engine
	batch  *pebble.Batch
	hash   *xxh3.Hasher
	held   int        // bytes that were not flushed
	fatal  chan error // holds the first failure in the background
}

func openPart(fsys vfs.FS, dir string, chain crdt.Hash) (*dividedPart, error) {
	if err := makeDir(fsys, dir); err != nil {
		return nil, err
	}
	p := &dividedPart{hash: xxh3.New(), fatal: make(chan error, 1)}
	_, _ = p.hash.Write(chain[:])
	var err error
	p.engine, err = openEngine(dir, engineOptions{fs: fsys, logger: hclog.NewNullLogger(), create: true, fatal: func(err error) {
		select {
		case p.fatal <- err:
		default:
		}
	}})
	if err != nil {
		return nil, err
	}
	p.batch = dbOf(p.engine).NewBatch()
	return p, nil
}

func (p *dividedPart) put(key, value []byte) error {
	var sizes [8]byte
	binary.BigEndian.PutUint64(sizes[:], uint64(len(key))<<32|uint64(len(value)))
	for _, b := range [...][]byte{sizes[:], key, value} {
		_, _ = p.hash.Write(b)
	}
	if err := p.batch.Set(key, value, nil); err != nil || p.batch.Len() < dividedBatch {
		return err
	}
	return p.commit()
}

// dividedFlush is how many bytes of a part the database holds in memory.
const dividedFlush = 2 << 20

func (p *dividedPart) commit() error {
	p.held += p.batch.Len()
	err := p.batch.Commit(pebble.NoSync)
	p.batch.Reset()
	if err != nil || p.held < dividedFlush {
		return err
	}
	return p.flush()
}

// flush writes what the database holds in memory. Left to itself it would retry on a full disk for ever.
func (p *dividedPart) flush() error {
	p.held = 0
	flushed, err := dbOf(p.engine).AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case err := <-p.fatal:
		return fmt.Errorf("write %s: %w", p.engine.dir, err)
	}
}

func (p *dividedPart) finish(index uint64) error {
	chain := p.hash.Sum128().Bytes()
	if err := p.batch.Set(keyApplied, append(binary.BigEndian.AppendUint64(nil, index), chain[:]...), nil); err != nil {
		return err
	}
	if err := p.commit(); err != nil {
		return err
	}
	return p.flush()
}

func (p *dividedPart) close() error { return errors.Join(p.batch.Close(), p.engine.release()) }
