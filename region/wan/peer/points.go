package peer

import (
	"iter"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// Points is an immutable frontier in source order. A summary follows another ten times a second, nearly always with the same sources.
// They share the list of sources, so the next one costs a copy of the points and no hashing.
type Points struct {
	sources []crdt.Source
	points  []crdt.Point
}

// PointsOf returns the points of a frontier.
func PointsOf(f crdt.Frontier) Points {
	if len(f) == 0 {
		return Points{}
	}
	p := Points{sources: f.Sources(), points: make([]crdt.Point, len(f))}
	for n, source := range p.sources {
		p.points[n] = f[source]
	}
	return p
}

// pointsAfter returns a generation's points. It shares the list of sources with earlier points, unless the sources have changed.
func pointsAfter(earlier Points, g *shard.Generation) Points {
	next := Points{sources: earlier.sources, points: make([]crdt.Point, earlier.Len())}
	found := 0
	for _, region := range g.Origins() {
		cursor := earlier.cursor()
		for st := range g.Sources(region) {
			n, known := cursor.place(st.Source)
			if !known {
				return PointsOf(g.Points())
			}
			next.points[n] = st.Point
			found++
		}
	}
	if found != earlier.Len() {
		return PointsOf(g.Points())
	}
	return next
}

// Len returns the number of sources.
func (p Points) Len() int { return len(p.sources) }

// All yields the sources in order, with their points.
func (p Points) All() iter.Seq2[crdt.Source, crdt.Point] {
	return func(yield func(crdt.Source, crdt.Point) bool) {
		for n, source := range p.sources {
			if !yield(source, p.points[n]) {
				return
			}
		}
	}
}

// Point returns the point of one source.
func (p Points) Point(s crdt.Source) (crdt.Point, bool) {
	cursor := p.cursor()
	return cursor.point(s)
}

// Frontier returns the points in a new map.
func (p Points) Frontier() crdt.Frontier { return maps.Collect(p.All()) }

// of returns the points of a region's sources in a new map.
func (p Points) of(region crdt.RegionID) crdt.Frontier {
	f := p.Frontier()
	maps.DeleteFunc(f, func(s crdt.Source, _ crdt.Point) bool { return s.Region != region })
	return f
}

// count returns the number of a region's sources.
func (p Points) count(region crdt.RegionID) (n int) {
	for i := range p.sources {
		if p.sources[i].Region == region {
			n++
		}
	}
	return n
}

// origins lists the regions of the sources, each once.
func (p Points) origins() (list []crdt.RegionID) {
	for i := range p.sources {
		if i == 0 || p.sources[i].Region != p.sources[i-1].Region {
			list = append(list, p.sources[i].Region)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func (p Points) hasSameSources(o Points) bool {
	shared := p.Len() > 0 && p.Len() == o.Len() && &p.sources[0] == &o.sources[0]
	return shared || slices.Equal(p.sources, o.sources)
}

// with returns a copy in which newer points replace or add to those of p. The caller may change its points before it hands it out.
func (p Points) with(newer Points) Points {
	next, cursor := Points{sources: p.sources, points: slices.Clone(p.points)}, p.cursor()
	for source, point := range newer.All() {
		n, known := cursor.place(source)
		if !known {
			all := p.Frontier()
			maps.Insert(all, newer.All())
			return PointsOf(all)
		}
		next.points[n] = point
	}
	return next
}

// pointCursor finds sources. It needs no search for those that are asked for in order, with few others between them.
type pointCursor struct {
	Points
	next int
}

func (p Points) cursor() pointCursor { return pointCursor{Points: p} }

func (c *pointCursor) place(s crdt.Source) (n int, known bool) {
	n = c.next
	if n < len(c.sources) { // the partitions of a topic are neighbours
		n += int(s.Partition) - int(c.sources[n].Partition)
	}
	if known = n >= 0 && n < len(c.sources) && c.sources[n] == s; !known {
		n, known = slices.BinarySearchFunc(c.sources, s, crdt.CompareSources)
	}
	c.next = n + 1
	return n, known
}

func (c *pointCursor) point(s crdt.Source) (crdt.Point, bool) {
	if n, known := c.place(s); known {
		return c.points[n], true
	}
	return crdt.Point{}, false
}
