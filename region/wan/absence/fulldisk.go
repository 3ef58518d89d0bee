package absence

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// fullDisk finds successors for an owner that has no room for records. They are the regions that go on taking records, so a shard
// stays where it is when all disks are full.
type fullDisk struct {
	sampled time.Time
	behind  map[crdt.RegionID]int64 // peer.View.Behind at that time
	ahead   []crdt.RegionID         // the regions that have gained between the last two samples
}

// successors takes a look while the shard has no room, and returns the regions that it should be handed to.
func (f *fullDisk) successors(s *observation, peers func() []peer.View) []crdt.RegionID {
	if !s.state.Owns() || !slices.ContainsFunc(s.state.Generations(), needsOwner) {
		*f = fullDisk{}
		return nil
	}
	if s.now.Sub(f.sampled) < movedWithin {
		return f.ahead
	}
	next := fullDisk{sampled: s.now, behind: map[crdt.RegionID]int64{}}
	for _, p := range peers() {
		if p.Behind >= 0 {
			next.behind[p.Region] = p.Behind
		}
		was, known := f.behind[p.Region]
		if known && p.Behind > was {
			next.ahead = append(next.ahead, p.Region)
		}
	}
	*f = next
	return f.ahead
}

// needsOwner reports whether a generation has work that only the owner does.
func needsOwner(g *shard.Generation) bool {
	return !g.Regional() && (Folds(g.Plan) || (g.Sends() && g.NeedsOwner()))
}
