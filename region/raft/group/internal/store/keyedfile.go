package store

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// A stable store's file of version 2 has a key and a checksum for each record. One more record, stableSum, holds how many others there
// are, in 4 bytes, and the exclusive or of their checksums, in 4. It reveals a record that the database lost, which would mean a
// forgotten vote. Version 1 has no checksums. Both are only read: opening the store replaces the file.

const keyedVersion = 2

var stableSum = []byte("\xffsum")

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
