package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// StableStore holds terms and votes of all groups of a node: an election makes a few small writes. The store reads everything when it
// is opened, and compares it with its checksums. Later it answers groups from memory.
type StableStore struct {
	path     string
	watchdog *Watchdog

	mu      sync.RWMutex
	records map[string][]byte // as stored

	gathered struct {
		sync.Mutex
		writes []*stableWrite
	}
	committing sync.Mutex // held by the write that commits what has gathered
	file       packedFile // under committing
}

// stableWrite is one record to be stored.
type stableWrite struct {
	key, value []byte
	done       bool // as is err, under committing
	err        error
}

// OpenStableStore opens or creates the file at path. A damaged one is ErrLogDamaged.
func OpenStableStore(path string, dog *Watchdog) (*StableStore, error) {
	s := &StableStore{path: path, watchdog: dog}
	if err := s.open(); err != nil {
		return nil, fmt.Errorf("open the Raft stable store (terms and votes): %w", err)
	}
	return s, nil
}

// ReadStableStore is OpenStableStore for a store that is only read. It leaves the file as it is, and needs no Close.
func ReadStableStore(path string, dog *Watchdog) (*StableStore, error) {
	s := &StableStore{path: path, watchdog: dog}
	if err := s.read(); err != nil {
		return nil, fmt.Errorf("read the Raft stable store (terms and votes): %w", err)
	}
	return s, nil
}

// open reads the file and writes it again, since the database trusts its pages and must never see damaged ones.
func (s *StableStore) open() error {
	if err := s.read(); err != nil {
		return err
	}
	return s.rewrite()
}

func (s *StableStore) read() error {
	records, _, err := readStable(s.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		records = map[string][]byte{}
	case errors.Is(err, codec.ErrCorrupt):
		return fmt.Errorf("%w: %s: %w", ErrLogDamaged, s.path, err)
	case err != nil:
		return err
	}
	s.records = records
	return nil
}

// rewrite puts a new file with all records in place of the present one, if there is one. A crash leaves either of them whole.
func (s *StableStore) rewrite() error {
	temp := s.path + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	file, err := openPackedFile(temp)
	if err != nil {
		return err
	}
	if err := errors.Join(file.fill(s.records), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp, s.path); err != nil {
		return err
	}
	if err := SyncDir(vfs.Default, filepath.Dir(s.path)); err != nil {
		return err
	}
	if file, err = openPackedFile(s.path); err == nil {
		s.file = file
	}
	return err
}

// set stores records durably, all or none. Groups that call it at about the same time share their syncs: when a node is lost, all
// groups that it led elect at once.
func (s *StableStore) set(records ...*stableWrite) error {
	s.gathered.Lock()
	s.gathered.writes = append(s.gathered.writes, records...)
	s.gathered.Unlock()
	s.committing.Lock()
	defer s.committing.Unlock()
	last := records[len(records)-1]
	if last.done {
		return last.err
	}
	s.gathered.Lock()
	writes := s.gathered.writes
	s.gathered.writes = nil
	s.gathered.Unlock()
	err := s.commit(writes)
	for _, w := range writes {
		w.done, w.err = true, err
	}
	return last.err
}

// commit applies writes, in order. Only its caller changes the records, so it reads them without their lock.
func (s *StableStore) commit(writes []*stableWrite) error {
	s.mu.Lock()
	for _, w := range writes {
		s.records[string(w.key)] = w.value // a write that fails ends the process
	}
	s.mu.Unlock()
	return s.file.commit(s.records)
}

// Close closes the file. No group may use the store any more.
func (s *StableStore) Close() error {
	if s.watchdog.err() != nil {
		return nil
	}
	if err := s.file.Close(); err != nil {
		return fmt.Errorf("close the Raft stable store: %w", err)
	}
	return nil
}

// ShardStable is one group's part of the stable store: its keys carry the shard's number in front.
type ShardStable struct {
	store *StableStore
	shard uint32
}

var _ raft.StableStore = (*ShardStable)(nil)

// Shard returns the part of one group.
func (s *StableStore) Shard(shard uint32) *ShardStable { return &ShardStable{store: s, shard: shard} }

// raftStableTerm is where Raft keeps its term in the stable store.
var raftStableTerm = []byte("CurrentTerm")

// CurrentTerm returns Raft's term as it is on disk, 0 if the group has never run.
func (s *ShardStable) CurrentTerm() (uint64, error) {
	term, err := s.GetUint64(raftStableTerm)
	if err != nil {
		return 0, fmt.Errorf("read term: %w", err)
	}
	return term, nil
}

// SetTerm stores Raft's term, for a group that does not run.
func (s *ShardStable) SetTerm(term uint64) error { return s.SetUint64(raftStableTerm, term) }

func (s *ShardStable) key(key []byte) []byte {
	return append(appendShardKey(make([]byte, 0, shardKeySize+len(key)), s.shard), key...)
}

// Set stores a value durably.
func (s *ShardStable) Set(key, value []byte) error {
	return s.write(&stableWrite{key: s.key(key), value: append([]byte{}, value...)})
}

// write stores records durably, all or none.
func (s *ShardStable) write(records ...*stableWrite) error {
	return s.store.watchdog.do("store vote", func() error { return s.store.set(records...) })
}

// Get returns a value, or nil if there is none.
func (s *ShardStable) Get(key []byte) ([]byte, error) {
	if err := s.store.watchdog.err(); err != nil {
		return nil, err
	}
	s.store.mu.RLock()
	defer s.store.mu.RUnlock()
	return bytes.Clone(s.store.records[string(s.key(key))]), nil
}

// SetUint64 is Set for a number.
func (s *ShardStable) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 is Get for a number, 0 if there is none.
func (s *ShardStable) GetUint64(key []byte) (uint64, error) { return stableUint64(key, s.Get) }

func stableUint64(key []byte, get func(key []byte) ([]byte, error)) (uint64, error) {
	value, err := get(key)
	switch {
	case err != nil || len(value) == 0:
		return 0, err
	case len(value) != 8:
		return 0, fmt.Errorf("%w Raft stable store: value %q has %d bytes, expected 8", codec.ErrCorrupt, key, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

// CheckTerm fails if the log holds an entry of a later term than the one that is kept: a term is kept before the first
// entry of it, so the stable store is not the one that belongs to the log.
func (s *ShardStable) CheckTerm(log *ShardLog) error {
	term, err := s.CurrentTerm()
	if err != nil {
		return err
	}
	if last := log.LastTerm(); last > term {
		return fmt.Errorf("%w: the stable store has term %d, but the log of shard %d ends in the later term %d", ErrLogDamaged, term, s.shard, last)
	}
	return nil
}
