package store

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// maxSplitShards is the number of shards above which their entries share files: each file costs a flush an fsync.
const maxSplitShards = 32

// logSplits gives each shard's entries database files of their own. Indexes only rise, so such files don't overlap, and most are deleted
// before they are rewritten. A file with entries of all shards overlaps every other one.
type logSplits struct{ shards atomic.Int32 }

// policy implements pebble.SpanPolicyFunc.
func (s *logSplits) policy(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	if s.shards.Load() <= maxSplitShards && len(start) >= shardKeySize && start[0] != 0xff { // else it is the version's key
		end = appendShardKey(nil, binary.BigEndian.Uint32(start)+1)
	}
	return pebble.SpanPolicy{}, end, nil
}
