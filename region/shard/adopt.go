package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindAdoptTime is the kind of AdoptTime.
const KindAdoptTime Kind = 175

// AdoptTime raises the watermark of a paused generation to that of another region, whose records the shard has. Nobody reads its sources
// or flags them idle, so in a region that was added or restored its windows would never close.
type AdoptTime struct {
	Generation crdt.GenerationID
	Watermark  int64
}

func (c *AdoptTime) AppendBody(b []byte) []byte {
	return appendVarint(append(b, c.Generation[:]...), c.Watermark)
}

func (c *AdoptTime) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Watermark = r.Varint()
}

// AdoptsTime reports whether a generation takes an AdoptTime. So does one that follows the clock in a region without sources, where no worker
// tells the time.
func (s *State) AdoptsTime(g *Generation, self crdt.RegionID) bool {
	lacksClock := g.Declared(self) && g.sourcesOf(self).times().all == 0 && g.Plan.FollowsClock() && g.AwaitsClock()
	return (s.Paused(g) || lacksClock) && !s.Held(g)
}

func (a *applier) adoptTime(c *AdoptTime) {
	switch g := a.st.generations[c.Generation]; {
	case g == nil:
		a.unknown()
	case !a.st.AdoptsTime(g, a.cfg.Self):
		a.end(Refused, "the generation runs, or is held")
	case c.Watermark <= g.Watermark:
		a.end(Duplicate, "")
	default:
		g = a.edit(g.ID)
		g.Watermark = c.Watermark
		a.tick(g)
		a.end(Applied, "")
	}
}
