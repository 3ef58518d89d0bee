package upkeep

import (
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// adoptTime gives generations that nobody reads here the watermarks of the regions whose records the shard has: see shard.AdoptTime.
func adoptTime(s *Observation) (list []shard.Command) {
	for _, g := range s.State.Generations() {
		if !s.State.AdoptsTime(g, s.Self) || !g.Plan.Needs().Queries {
			continue
		}
		for i := range s.Peers {
			if told := s.Peers[i].Told[g.ID]; told != nil && told.Watermark > g.Watermark && reaches(g, told.Points) {
				list = append(list, &shard.AdoptTime{Generation: g.ID, Watermark: told.Watermark})
			}
		}
	}
	return list
}

// reaches reports whether a generation has all records up to some points.
func reaches(g *shard.Generation, points peer.Points) bool {
	for source, p := range points.All() {
		if own, known := g.Point(source); !known || own.Offset < p.Offset {
			return false
		}
	}
	return true
}
