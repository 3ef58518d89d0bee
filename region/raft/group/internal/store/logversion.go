package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

const (
	// storeVersion is the version of the log store's keys.
	storeVersion = 1
	// pebbleFormat is the version of the log store's database itself. It is raised only on purpose, since older builds can't read a
	// raised one.
	pebbleFormat = pebble.FormatValueSeparation
)

// Formats returns the versions of what the stores write, by name.
func Formats() map[string]int {
	return map[string]int{
		"raft log store": storeVersion, "raft stable store": stableVersion, "raft log entry": recordVersion, "raft log database": int(pebbleFormat),
	}
}

// storeVersionKey is where a store keeps storeVersion. No shard's keys begin with it: their numbers are small.
var storeVersionKey = []byte("\xffversion")

// checkLogStore reads the version of the log store, and writes it where there is none yet.
func checkLogStore(db *pebble.DB) error {
	value, closer, err := db.Get(storeVersionKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return db.Set(storeVersionKey, binary.BigEndian.AppendUint32(nil, storeVersion), pebble.Sync)
	}
	if err != nil {
		return err
	}
	return errors.Join(checkStored(value), closer.Close())
}

func checkStored(value []byte) error {
	if len(value) != 4 {
		return fmt.Errorf("%w Raft log store: its version record has %d bytes, expected 4", codec.ErrCorrupt, len(value))
	}
	return codec.CheckVersion("log store", int(binary.BigEndian.Uint32(value)), storeVersion)
}
