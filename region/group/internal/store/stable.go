package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/watershed-db/watershed/region/group/internal/codec"
)

// StableStore holds terms and votes of all groups of a node: an election makes a few small writes. The store reads everything when it
// is opened, and compares it with its checksums. Later it answers groups from memory.
//
// Every value but the version is followed by the CRC-32C of its key and itself, big-endian. One more record, stableSum,
// holds how many others there are, in 4 bytes, and the exclusive or of their checksums, in 4. It reveals a record that the
// database lost, which would mean a forgotten vote. Version 1 had neither.
type StableStore struct {
	bolt     *bbolt.DB
	watchdog *Watchdog

	mu      sync.RWMutex
	records map[string][]byte // as stored

	gathered struct {
		sync.Mutex
		writes []*stableWrite
	}
	committing sync.Mutex // held by the write that commits what has gathered
}

// stableWrite is one record to be stored.
type stableWrite struct {
	key, value []byte
	done       bool // as is err, under committing
	err        error
}

// stableVersion is the version of the stable store.
const stableVersion = 2

const stableChecksum = 4

var (
	stableBucket = []byte("conf") // named, as is the file's layout, by the package that wrote version 1
	stableSum    = []byte("\xffsum")
)

// OpenStableStore opens or creates the file at path. A damaged one is ErrLogDamaged.
func OpenStableStore(path string, dog *Watchdog) (*StableStore, error) {
	s := &StableStore{watchdog: dog, records: map[string][]byte{}}
	if err := s.open(path); err != nil {
		return nil, fmt.Errorf("open the Raft stable store (terms and votes): %w", err)
	}
	return s, nil
}

// open reads the file and writes it again, since the database trusts its pages and must never see damaged ones.
func (s *StableStore) open(path string) error {
	err := s.load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, codec.ErrCorrupt):
		return fmt.Errorf("%w: %s: %w", ErrLogDamaged, path, err)
	case err != nil:
		return err
	}
	if err := s.rewrite(path); err != nil {
		return err
	}
	s.bolt, err = bbolt.Open(path, 0o600, boltOptions())
	return err
}

// rewrite puts a file with the records in place of the one at path, if there is one.
func (s *StableStore) rewrite(path string) error {
	temp := path + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	bolt, err := bbolt.Open(temp, 0o600, boltOptions())
	if err != nil {
		return err
	}
	err = bolt.Update(s.fill)
	if err := errors.Join(err, bolt.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return SyncDir(vfs.Default, filepath.Dir(path))
}

// boltOptions leaves the list of free pages unwritten: the file is read whole when it is opened.
func boltOptions() *bbolt.Options { return &bbolt.Options{Timeout: time.Second, NoFreelistSync: true} }

// load reads the file.
func (s *StableStore) load(path string) error {
	stored := map[string][]byte{}
	err := readBolt(path, stableBucket, func(key, value []byte) error {
		if _, twice := stored[string(key)]; twice {
			return fmt.Errorf("%w: two records %q", codec.ErrCorrupt, key)
		}
		stored[string(key)] = bytes.Clone(value)
		return nil
	})
	if err != nil {
		return err
	}
	version, err := readStableVersion(stored[string(storeVersionKey)])
	if err != nil {
		return err
	}
	delete(stored, string(storeVersionKey))
	if version > 1 {
		return s.verify(stored)
	}
	if stored[string(stableSum)] != nil {
		return fmt.Errorf("%w Raft stable store: it is marked as version 1, but has a checksum record that only later versions write", codec.ErrCorrupt)
	}
	s.records = stored
	return nil
}

// verify accepts the records if each has its own checksum and their sum is that of all.
func (s *StableStore) verify(stored map[string][]byte) error {
	for key, value := range stored {
		value, err := withoutChecksum([]byte(key), value)
		if err != nil {
			return err
		}
		s.records[key] = value
	}
	sum := s.records[string(stableSum)]
	delete(s.records, string(stableSum))
	if !bytes.Equal(sum, sumOf(s.records)) {
		return fmt.Errorf("%w Raft stable store: records are missing (the checksum over all records does not match)", codec.ErrCorrupt)
	}
	return nil
}

// readStableVersion fails for a version that this build doesn't read.
func readStableVersion(value []byte) (int, error) {
	if len(value) != 4 {
		return 0, fmt.Errorf("%w version: %d bytes", codec.ErrCorrupt, len(value))
	}
	version := int(binary.BigEndian.Uint32(value))
	if version == 1 {
		return version, nil
	}
	return version, codec.CheckVersion("stable store", version, stableVersion)
}

// fill writes the records, their checksum and the version into a new file.
func (s *StableStore) fill(tx *bbolt.Tx) error {
	bucket, err := tx.CreateBucket(stableBucket)
	if err != nil {
		return err
	}
	for key, value := range s.records {
		if err := bucket.Put([]byte(key), withChecksum([]byte(key), value)); err != nil {
			return err
		}
	}
	if err := bucket.Put(stableSum, withChecksum(stableSum, sumOf(s.records))); err != nil {
		return err
	}
	return bucket.Put(storeVersionKey, binary.BigEndian.AppendUint32(nil, stableVersion))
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
	err := s.bolt.Update(func(tx *bbolt.Tx) error { return s.put(tx.Bucket(stableBucket), writes) })
	for _, w := range writes {
		w.done, w.err = true, err
	}
	return last.err
}

// put applies writes, in order.
func (s *StableStore) put(bucket *bbolt.Bucket, writes []*stableWrite) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range writes {
		s.records[string(w.key)] = w.value // a write that fails ends the process
		if err := bucket.Put(w.key, withChecksum(w.key, w.value)); err != nil {
			return err
		}
	}
	return bucket.Put(stableSum, withChecksum(stableSum, sumOf(s.records)))
}

func sumOf(records map[string][]byte) []byte {
	var all uint32
	for key, value := range records {
		all ^= stableCRC([]byte(key), value)
	}
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(len(records))), all)
}

func stableCRC(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, codec.Castagnoli), codec.Castagnoli, value)
}

func withChecksum(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(value), stableCRC(key, value))
}

func withoutChecksum(key, stored []byte) ([]byte, error) {
	n := len(stored) - stableChecksum
	if n < 0 || binary.BigEndian.Uint32(stored[n:]) != stableCRC(key, stored[:n]) {
		return nil, fmt.Errorf("%w Raft stable store: record %q does not match its checksum", codec.ErrCorrupt, key)
	}
	return stored[:n:n], nil
}

// Close closes the file. No group may use the store any more.
func (s *StableStore) Close() error {
	if s.watchdog.err() != nil {
		return nil
	}
	if err := s.bolt.Close(); err != nil {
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
	w := &stableWrite{key: s.key(key), value: append([]byte{}, value...)}
	return s.store.watchdog.do("store vote", func() error { return s.store.set(w) })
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
