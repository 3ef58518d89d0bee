package store

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// A key of the log store is the shard's number and the entry's index, both big-endian.
const (
	shardKeySize = 4
	logKeySize   = shardKeySize + 8
)

func appendShardKey(dst []byte, shard uint32) []byte {
	return binary.BigEndian.AppendUint32(dst, shard)
}

func appendLogKey(dst []byte, shard uint32, index uint64) []byte {
	return binary.BigEndian.AppendUint64(appendShardKey(dst, shard), index)
}

func logIndexOf(key []byte) (uint64, error) {
	if len(key) != logKeySize {
		return 0, fmt.Errorf("%w Raft log key: invalid length of %d bytes", codec.ErrCorrupt, len(key))
	}
	return binary.BigEndian.Uint64(key[shardKeySize:]), nil
}

// upperBound returns the key just above the one of index.
func upperBound(shard uint32, index uint64) []byte {
	return append(appendLogKey(nil, shard, index), 0)
}
