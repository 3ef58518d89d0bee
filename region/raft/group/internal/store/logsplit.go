package store

import (
	"encoding/binary"
	"sync/atomic"
)

// maxSplitShards is the number of shards above which their entries share files: each file costs a flush an fsync.
const maxSplitShards = 32

// logSplits gives each shard's entries database files of their own. Indexes only rise, so such files don't overlap, and most are deleted
// before they are rewritten. A file with entries of all shards overlaps every other one.
type logSplits struct{ shards atomic.Int32 }

// fileEnd returns the key before which a file that begins at start must end, or nil.
func (s *logSplits) fileEnd(start []byte) (end []byte) {
	if s.shards.Load() <= maxSplitShards && len(start) >= shardKeySize && start[0] != 0xff { // else it is the version's key
		end = appendShardKey(nil, binary.BigEndian.Uint32(start)+1)
	}
	return end
}
