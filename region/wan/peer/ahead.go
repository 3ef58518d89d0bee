package peer

import "github.com/watershed-db/watershed/crdt"

// Ahead lists the sources of a generation in which another region is ahead of this shard. If a region that may be up has
// not reported yet, all sources count, unless settled says that it would have reported.
func (s *Shard) Ahead(id crdt.GenerationID, settled bool) (list []crdt.Source) {
	g := s.o.Replica.State().Generation(id)
	if g == nil || g.Regional() {
		return nil
	}
	seen := map[crdt.Source]bool{}
	add := func(src crdt.Source) {
		if !seen[src] {
			seen[src] = true
			list = append(list, src)
		}
	}
	for _, p := range s.Reports() {
		switch {
		case p.Connected:
			if told := p.Told[id]; told != nil {
				for src, point := range told.Points.All() {
					if own, ok := g.SourceState(src); ok && point.Offset > own.Point.Offset {
						add(src)
					}
				}
			}
		case !settled:
			for src := range g.Points() {
				add(src)
			}
		}
	}
	return list
}
