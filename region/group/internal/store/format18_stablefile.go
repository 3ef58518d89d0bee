package store

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/watershed-db/watershed/region/group/internal/codec"
)

// keyedVersion is the version of the stable store's file that builds up to format 18 read.
const keyedVersion = 2

var stableSum = []byte("\xffsum")

// keyedFile is a file of version 2. Each record has a key of its own, and a checksum. One more, stableSum, holds how many others there
// are, in 4 bytes, and the exclusive or of their checksums, in 4. It reveals a record that the database lost, which would mean a
// forgotten vote. It must be committed with the others, which raft-boltdb can't do. Version 1 had no checksums.
type keyedFile struct{ *bbolt.DB }

func openKeyedFile(path string) (stableFile, error) {
	bolt, err := bbolt.Open(path, 0o600, boltOptions())
	return keyedFile{bolt}, err
}

func (f keyedFile) fill(records map[string][]byte) error {
	return f.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucket(stableBucket)
		if err != nil {
			return err
		}
		for key, value := range records {
			if err := bucket.Put([]byte(key), withChecksum([]byte(key), value)); err != nil {
				return err
			}
		}
		if err := bucket.Put(stableSum, withChecksum(stableSum, sumOf(records))); err != nil {
			return err
		}
		return bucket.Put(storeVersionKey, binary.BigEndian.AppendUint32(nil, keyedVersion))
	})
}

func (f keyedFile) commit(records map[string][]byte, writes []*stableWrite) error {
	return f.Update(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(stableBucket)
		for _, w := range writes {
			if err := bucket.Put(w.key, withChecksum(w.key, w.value)); err != nil {
				return err
			}
		}
		return bucket.Put(stableSum, withChecksum(stableSum, sumOf(records)))
	})
}

// readKeyed accepts what a file of version 1 or 2 has stored, if each record has its own checksum and their sum is that of all.
func readKeyed(stored map[string][]byte, version int) (map[string][]byte, error) {
	if version == 1 {
		if stored[string(stableSum)] != nil || stored[string(stablePacked)] != nil {
			return nil, fmt.Errorf("%w Raft stable store: it is marked as version 1, but has a checksum record that only later versions write", codec.ErrCorrupt)
		}
		return stored, nil
	}
	records := map[string][]byte{}
	for key, value := range stored {
		value, err := withoutChecksum([]byte(key), value)
		if err != nil {
			return nil, err
		}
		records[key] = value
	}
	sum := records[string(stableSum)]
	delete(records, string(stableSum))
	if !bytes.Equal(sum, sumOf(records)) {
		return nil, fmt.Errorf("%w Raft stable store: records are missing (the checksum over all records does not match)", codec.ErrCorrupt)
	}
	return records, nil
}

func sumOf(records map[string][]byte) []byte {
	var all uint32
	for key, value := range records {
		all ^= stableCRC([]byte(key), value)
	}
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(len(records))), all)
}
