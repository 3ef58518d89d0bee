package store

import (
	"unsafe"

	"github.com/hashicorp/raft"
)

// tailBytes is what the tail of a shard's log may take, however many shards there are, unless the store has little memory.
const tailBytes = 1 << 20

// smallMemory is the memory of the smallest node's store. All its tails together take that much, and those of a larger store up to four times its own.
const smallMemory = 4 << 20

// tailLimit bounds the tail of each log. Few shards get large entries, which would otherwise be read back and copied at once.
func (s *LogStore) tailLimit() int {
	all := s.memory * min(max(s.memory/smallMemory, 1), 4)
	return max(min(tailBytes, s.memory/16), all/int(s.splits.shards.Load()))
}

// tailCache holds the last entries of a log in memory: what was just stored is read at once by the machine, and on a leader for each
// follower. Nobody changes the data of an entry.
type tailCache struct {
	entries []raft.Log // without a gap
	bytes   int
}

// inMemory returns about how many bytes an entry takes.
func inMemory(e *raft.Log) int { return int(unsafe.Sizeof(*e)) + len(e.Data) + len(e.Extensions) }

// add takes entries that follow those before. It copies them: a leader's are parts of Raft's futures, which hold the answers to commands too.
func (t *tailCache) add(entries []*raft.Log, limit int) {
	for _, e := range entries {
		t.entries = append(t.entries, *e)
		t.bytes += inMemory(e)
	}
	drop := 0
	for ; t.bytes > limit; drop++ {
		t.bytes -= inMemory(&t.entries[drop])
	}
	clear(t.entries[:drop]) // data that is left behind in the array would stay in memory
	t.entries = t.entries[drop:]
}

// get fills entry with the one at index. It returns false if that is not here.
func (t *tailCache) get(index uint64, entry *raft.Log) bool {
	if len(t.entries) == 0 || index < t.entries[0].Index || index-t.entries[0].Index >= uint64(len(t.entries)) {
		return false
	}
	*entry = t.entries[index-t.entries[0].Index]
	return true
}
