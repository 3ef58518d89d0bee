package peer

import (
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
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

// echoRounds is how many intervals of Timing.Summaries a puller may wait to be told what its own Advances have changed.
const echoRounds = 10

// echoRun is the latest part of a shard's log that holds nothing but Advances that came from the puller.
type echoRun struct{ after, through uint64 }

func (r *echoRun) add(index uint64) {
	if index != r.through+1 {
		r.after = index - 1
	}
	r.through = index
}

// canWait reports whether a puller needs no news of the state st yet. It has the records itself, and an older watermark or a lower floor
// only postpones a horizon. told are the summaries that it has.
func (r echoRun) canWait(cfg *shard.Config, told summaries, st *shard.State) bool {
	if st.Index <= told.index || told.index < r.after || st.Index > r.through {
		return false
	}
	for _, s := range told.list {
		g := st.Generation(s.Generation)
		floor, ok := st.Floor(cfg, g)
		if !ok || floor < s.Floor || g.ShownByOwners() != s.Shown || sentOf(st, g) != s.Sent {
			return false
		}
	}
	return true
}

// echoesEvery is the interval of summaries that report only echoes.
func (f *pullStream) echoesEvery() time.Duration { return echoRounds * f.shard.o.Timing.Summaries }

// postpones reports whether the stream leaves out the summaries that are due now, and notes that.
func (f *pullStream) postpones(now time.Time) bool {
	replica := f.shard.o.Replica
	st := replica.State()
	if !clock.SameInterval(f.toldAt, now, f.echoesEvery()) || !f.out.echoed.canWait(replica.Config(), f.told, st) {
		return false
	}
	f.lastAt, f.postponed = now, st.Index
	return true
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
