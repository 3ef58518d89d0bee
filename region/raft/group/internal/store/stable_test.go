package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

func testStable(t *testing.T, path string) (*StableStore, error) {
	t.Helper()
	return OpenStableStore(path, NewWatchdog(patience, patience, func(err error) { t.Errorf("fatal: %v", err) }))
}

// changeStable changes a stable store behind its back.
func changeStable(t *testing.T, path string, change func(*bbolt.Bucket) error) {
	t.Helper()
	db := must(bbolt.Open(path, 0o600, boltOptions()))
	err := db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists(stableBucket)
		if err != nil {
			return err
		}
		return change(bucket)
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// fillStable makes a store of a version with the terms and votes of a few shards, and returns what it holds.
func fillStable(t *testing.T, path string, version int) map[string][]byte {
	t.Helper()
	store := must(testStable(t, path))
	for shard := range uint32(4) {
		s := store.Shard(shard)
		for _, err := range []error{s.SetUint64(raftStableTerm, 7), s.SetUint64(raftStableTerm, 8+uint64(shard)),
			s.Set([]byte("LastVoteCand"), []byte("n1")), s.Set([]byte("LastVoteCand"), nil)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	if version == keyedVersion {
		writeKeyed(t, path, store.records)
	}
	return store.records
}

// writeKeyed replaces a store by one of version 2.
func writeKeyed(t *testing.T, path string, records map[string][]byte) {
	t.Helper()
	succeed(t, os.Remove(path))
	changeStable(t, path, func(bucket *bbolt.Bucket) error {
		err := errors.Join(bucket.Put(stableSum, withChecksum(stableSum, sumOf(records))),
			bucket.Put(storeVersionKey, binary.BigEndian.AppendUint32(nil, keyedVersion)))
		for key, value := range records {
			err = errors.Join(err, bucket.Put([]byte(key), withChecksum([]byte(key), value)))
		}
		return err
	})
}

func sameRecords(a, b map[string][]byte) bool {
	if len(a) != len(b) {
		return false
	}
	for key, value := range a {
		if other, ok := b[key]; !ok || !bytes.Equal(value, other) {
			return false
		}
	}
	return true
}

// Whichever byte is changed, the store says what was stored or refuses.
func TestAFlippedByteInTheStableStoreIsFound(t *testing.T) {
	t.Parallel()
	for _, version := range []int{keyedVersion, stableVersion} {
		t.Run(fmt.Sprint(version), func(t *testing.T) { flipEachByte(t, version) })
	}
}

func flipEachByte(t *testing.T, version int) {
	path := filepath.Join(t.TempDir(), "stable.db")
	want := fillStable(t, path, version)
	whole := must(os.ReadFile(path))
	if got := must(testStable(t, path)); !sameRecords(got.records, want) {
		t.Fatalf("%q, stored was %q", got.records, want)
	} else if err := got.Close(); err != nil {
		t.Fatal(err)
	}
	flipped := filepath.Join(t.TempDir(), "stable.db")
	found, step := 0, 1
	if !long.Wanted() {
		step = 7
	}
	used := len(bytes.TrimRight(whole, "\x00"))
	for at := 0; at < used; at += step {
		if whole[at] == 0 && at%31 != 0 {
			continue // mostly unused
		}
		b := bytes.Clone(whole)
		b[at] ^= byte(version) ^ 1 // which makes version 1 of it
		if err := os.WriteFile(flipped, b, 0o600); err != nil {
			t.Fatal(err)
		}
		store, err := testStable(t, flipped)
		switch {
		case err == nil:
			if !sameRecords(store.records, want) {
				t.Fatalf("byte %d: %q, stored was %q", at, store.records, want)
			}
			store.Close()
		case errors.Is(err, ErrLogDamaged) && strings.Contains(err.Error(), flipped):
			found++
		case !errors.Is(err, codec.ErrNewer):
			t.Fatalf("byte %d: %v", at, err)
		}
	}
	if found < 100/step {
		t.Errorf("only %d flips were found", found)
	}
}

// A record that is gone is damage.
func TestAForgottenVoteIsFound(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	fillStable(t, path, keyedVersion)
	key := (&ShardStable{shard: 2}).key([]byte("LastVoteCand"))
	changeStable(t, path, func(bucket *bbolt.Bucket) error { return bucket.Delete(key) })
	if _, err := testStable(t, path); !errors.Is(err, ErrLogDamaged) {
		t.Errorf("without a record: %v", err)
	}
}

// TestAStableStoreOfVersion1IsTakenOver, without what was not there: checksums.
func TestAStableStoreOfVersion1IsTakenOver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	key := (&ShardStable{shard: 3}).key(raftStableTerm)
	changeStable(t, path, func(bucket *bbolt.Bucket) error {
		return errors.Join(bucket.Put(key, binary.BigEndian.AppendUint64(nil, 42)),
			bucket.Put(storeVersionKey, binary.BigEndian.AppendUint32(nil, 1)))
	})
	for when := range 2 {
		store := must(testStable(t, path))
		if term := must((&ShardStable{store: store, shard: 3}).GetUint64(raftStableTerm)); term != 42 {
			t.Errorf("opened %d times: term %d", when+1, term)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
	}
	requireFile(t, path, stableVersion, map[string][]byte{string(key): binary.BigEndian.AppendUint64(nil, 42)})
}

// BenchmarkElection stores what a member stores that votes: a term, and for whom, of several groups at a time.
func BenchmarkElection(b *testing.B) {
	for _, groups := range []int{1, 4, 16} {
		b.Run(fmt.Sprintf("groups=%d", groups), func(b *testing.B) {
			store, err := OpenStableStore(filepath.Join(b.TempDir(), "stable.db"), NewWatchdog(patience, patience, func(err error) { b.Error(err) }))
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for term := range uint64(b.N) {
				var voting sync.WaitGroup
				for shard := range uint32(groups) {
					voting.Go(func() {
						s := &ShardStable{store: store, shard: shard}
						if err := errors.Join(s.SetUint64(raftStableTerm, term), s.SetUint64([]byte("LastVoteTerm"), term),
							s.Set([]byte("LastVoteCand"), []byte("n1"))); err != nil {
							b.Error(err)
						}
					})
				}
				voting.Wait()
			}
			if err := store.Close(); err != nil {
				b.Fatal(err)
			}
		})
	}
}
