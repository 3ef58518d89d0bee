package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// stableVersion is the newest version of the stable store's file.
const stableVersion = 3

const stableChecksum = 4

var (
	stableBucket = []byte("conf") // where raft-boltdb keeps values
	stablePacked = []byte("\xffrecords")
)

// packedFile is a file of version 3. raft-boltdb commits one key at a time, so all records are one value: each key and its value with
// their lengths in front, and then a checksum. A crash can't separate a vote from its term, and no record can be lost alone.
type packedFile struct{ *raftboltdb.BoltStore }

func openPackedFile(path string) (packedFile, error) {
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions()})
	return packedFile{bolt}, err
}

// boltOptions leaves the list of free pages unwritten: the file is read whole when it is opened.
func boltOptions() *bbolt.Options { return &bbolt.Options{Timeout: time.Second, NoFreelistSync: true} }

// fill writes the version and the records into a new file.
func (f packedFile) fill(records map[string][]byte) error {
	if err := f.Set(storeVersionKey, binary.BigEndian.AppendUint32(nil, stableVersion)); err != nil {
		return err
	}
	return f.commit(records)
}

// commit stores all records durably.
func (f packedFile) commit(records map[string][]byte) error {
	return f.Set(stablePacked, withChecksum(stablePacked, pack(records)))
}

func pack(records map[string][]byte) (b []byte) {
	for _, key := range slices.Sorted(maps.Keys(records)) {
		b = wire.AppendBytes(wire.AppendBytes(b, key), records[key])
	}
	return b
}

func unpack(b []byte) (map[string][]byte, error) {
	records, r := map[string][]byte{}, wire.Reader{B: b, Base: codec.ErrCorrupt}
	for len(r.B) > 0 && !r.Failed() {
		key := r.Text(len(b))
		records[key] = r.Bytes(len(b))
	}
	return records, r.Done()
}

// readStable returns the records of a file of any version, without their checksums.
func readStable(path string) (records map[string][]byte, version int, err error) {
	stored := map[string][]byte{}
	err = readBolt(path, stableBucket, func(key, value []byte) error {
		if _, twice := stored[string(key)]; twice {
			return fmt.Errorf("%w: two records %q", codec.ErrCorrupt, key)
		}
		stored[string(key)] = bytes.Clone(value)
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	if version, err = readStableVersion(stored[string(storeVersionKey)]); err != nil {
		return nil, 0, err
	}
	delete(stored, string(storeVersionKey))
	if version < stableVersion {
		records, err = readKeyed(stored, version)
		return records, version, err
	}
	packed, err := withoutChecksum(stablePacked, stored[string(stablePacked)])
	if err != nil {
		return nil, 0, err
	}
	records, err = unpack(packed)
	return records, version, err
}

// readStableVersion fails for a version that this build doesn't read.
func readStableVersion(value []byte) (int, error) {
	if len(value) != 4 {
		return 0, fmt.Errorf("%w version: %d bytes", codec.ErrCorrupt, len(value))
	}
	version := int(binary.BigEndian.Uint32(value))
	if version == 1 || version == keyedVersion {
		return version, nil
	}
	return version, codec.CheckVersion("stable store", version, stableVersion)
}

// stableCRC is the CRC-32C of a key and its value.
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
