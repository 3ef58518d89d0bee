package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// What a later version has written is refused, and the message says both versions.
func TestNewerStoresAreRefused(t *testing.T) {
	got := map[string]error{"raft log store": newerLogStore(t), "raft stable store": newerStableStore(t), "raft log entry": newerLogEntry()}
	for name, version := range Formats() {
		if name == "raft log database" { // the database refuses by itself
			continue
		}
		both := fmt.Sprintf("version %d, this build reads up to %d", version+1, version)
		if err := got[name]; !errors.Is(err, codec.ErrNewer) || !strings.HasSuffix(err.Error(), both) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func newerLogEntry() error {
	entry := testEntry(1, 1)
	value := make([]byte, codec.EntrySize(entry))
	codec.PutEntry(value, entry)
	value[0] = recordVersion + 1
	_, err := decodeRecord(value, new(raft.Log))
	return err
}

func newerLogStore(t *testing.T) error {
	newer := binary.BigEndian.AppendUint32(nil, storeVersion+1)
	fs := vfs.NewMem()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := openTestLog("log", fs, fatal)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dbOf(store).Set(storeVersionKey, newer, pebble.Sync), store.Close()); err != nil {
		t.Fatal(err)
	}
	_, err = openTestLog("log", fs, fatal)
	return err
}

func newerStableStore(t *testing.T) error {
	path := filepath.Join(t.TempDir(), "stable.db")
	must(testStable(t, path)).Close()
	changeStable(t, path, func(bucket *bbolt.Bucket) error {
		return bucket.Put(storeVersionKey, binary.BigEndian.AppendUint32(nil, stableVersion+1))
	})
	_, err := testStable(t, path)
	return err
}
