package cut

import "github.com/watershed-db/watershed/crdt"

// Part sums up what a cut has of one origin. It has a fixed size, so a sink can store it with its rows.
type Part struct {
	Origin  crdt.RegionID
	Offsets uint64 // their sum
	Time    int64
	Newest  int64 // none of its records is later
}

// PartOf returns that of an origin, none of whose known records is later than newest.
func (c Cut) PartOf(origin crdt.RegionID, newest int64) Part {
	p := Part{Origin: origin, Time: c.Times.Of(origin)}
	p.Newest = min(p.Time, newest)
	for _, at := range c.Offsets {
		if at.Log.Region == origin {
			p.Offsets += uint64(max(at.Offset, 0))
		}
	}
	return p
}

// Passes reports whether the cut has the records of a part of another one. A cut with a later time has all that the logs still hold.
func (c Cut) Passes(p Part) bool {
	own := c.PartOf(p.Origin, crdt.MaxTime)
	return own.Time > p.Time || (own.Time >= p.Newest && own.Offsets >= p.Offsets)
}
