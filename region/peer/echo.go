package peer

import (
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// receivedSpan is how many of a peer's latest commands are remembered at least. One that is forgotten is only sent back in vain.
const receivedSpan = 2 * maxInFlight

// received remembers which commands came from a peer, so that they are not sent back. The origin of an Advance does not tell that: a region
// also reads the partitions of another one whose log has failed. It is safe for concurrent use.
type received struct {
	mu             sync.Mutex
	newer, earlier map[uint64]struct{} // hashes
}

// add notes a command before it is proposed.
func (r *received) add(command []byte) {
	hash := xxh3.Hash(command)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newer == nil || len(r.newer) == receivedSpan {
		r.newer, r.earlier = map[uint64]struct{}{}, r.newer
	}
	r.newer[hash] = struct{}{}
}

// has reports whether a command is remembered. A nil received has none.
func (r *received) has(command []byte) bool {
	if r == nil {
		return false
	}
	hash := xxh3.Hash(command)
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isNewer := r.newer[hash]
	_, isEarlier := r.earlier[hash]
	return isNewer || isEarlier
}

// receivedFrom returns what came from a region, or nil if the shard does not pull from it.
func (s *Shard) receivedFrom(region crdt.RegionID) *received {
	for _, p := range s.pullers {
		if p.peer.Region == region {
			return &p.came
		}
	}
	return nil
}
