package owner

import (
	"context"

	"github.com/watershed-db/watershed/failover/election"
)

// Standing is what a region's leader of shard 0 knows of the owned log, as far as the catalog depends on it.
type Standing struct {
	// Safe is the position up to which no election can cut the log off.
	Safe election.Position
	// Epoch is the one by which the region owns the shard, or 0.
	Epoch election.Epoch
	// Writes says that the owner may decide a change: it has a lease, or nobody can be elected without it.
	Writes bool
	// Bypasses says that nobody can be elected without the owner, and that its log takes no entries while the other region is silent:
	// it has not confirmed the owner since its start, or too many entries wait for it.
	Bypasses bool
}

// Standing returns that of this node.
func (s *Shard) Standing() Standing {
	st := s.o.Replica.State() // it has a step's commands a moment before the leader's state does
	record := st.Ownership().Record
	l := s.current()
	if l == nil {
		return Standing{Safe: record.Confirmed}
	}
	state, now := l.latest(), s.o.Clock.Now()
	out := Standing{Safe: max(state.Confirmed(), record.Confirmed)}
	if state.Phase() != election.Owning || !st.Owns() {
		return out
	}
	_, out.Epoch = state.Owner()
	out.Writes = s.serves(state)
	if !state.CannotBeOutvoted() {
		return out
	}
	out.Safe = max(state.Record.Last, record.Last)
	if state.Checking() {
		out.Bypasses = now-l.began >= s.o.Settings.ClaimAfter+s.o.Settings.Lease
	} else if !out.Writes {
		out.Bypasses = s.isFull(state)
		out.Writes = !out.Bypasses
	}
	return out
}

// isFull reports whether half of the room for unconfirmed entries is used. The rest is for writes that are under way.
func (s *Shard) isFull(state *election.State) bool {
	sizes, err := s.Sizes()
	return err == nil && sizes.Waiting >= s.o.Tail/2 || state.Record.Last-state.Confirmed() >= s.o.Settings.Unconfirmed/2
}

// WriteCatalog is Write with quorum, except that it returns as soon as the entry is Safe.
func (s *Shard) WriteCatalog(ctx context.Context, entry []byte) ([]byte, error) {
	return s.write(ctx, &write{entry: entry, quorum: true, catalog: true})
}
