package upkeep

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// pinner keeps each other region's pins around the points that the region last reported. A region that is cut off, or that
// can't take anything, then finds its marks however late it comes back. It serves one leadership.
type pinner struct {
	replica Replica
	// looked has, for each pin, what was last looked up for it, so that a region that stands still costs no reads.
	looked map[pinOf]lookup
}

// pinOf names a pin.
type pinOf struct {
	generation crdt.GenerationID
	origin     crdt.RegionID
	region     crdt.RegionID
}

// lookup is the number of an era, and what it depends on: the sum of the reported offsets and the count of eras.
type lookup struct {
	report, number uint64
}

// slack is the part of the ring by which a pin may trail its region.
const slack = 8

// pinRound is one look at all pins.
type pinRound struct {
	*pinner
	snap *shard.Snapshot
	last map[pinOf]lookup
	err  error
}

// commands returns what brings the pins up to date.
func (p *pinner) commands(peers []peer.View) (list []shard.Command, err error) {
	if len(p.replica.State().Generations()) == 0 {
		return nil, nil
	}
	snap, err := p.replica.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snap.Close()
	r := &pinRound{pinner: p, snap: snap, last: p.looked}
	p.looked = map[pinOf]lookup{}
	for _, g := range snap.Generations() {
		list = append(list, r.pinEras(g, peersOf(g, peers))...)
	}
	if r.err != nil {
		clear(p.looked)
		return nil, r.err
	}
	return list, nil
}

// target returns the number that a region's pin on a ring has to move to, if it trails the region. report is nil if the region has
// reported nothing, and find looks it up.
func (r *pinRound) target(key pinOf, ring shard.Ring, size uint64, report *uint64, find func() (uint64, error)) (number uint64, move bool) {
	pin, pinned := ring.Pin(key.region)
	switch {
	case ring.Kept < pin.At+size/slack:
		return 0, false
	case report == nil: // it may stand at any mark that is still here
		return max(ring.Kept, size) - size/2, !pinned && ring.Kept >= size/2
	}
	found, ok := r.last[key]
	if !ok || found.report != *report {
		number, err := find()
		found, r.err = lookup{*report, number}, cmp.Or(r.err, err)
	}
	r.looked[key] = found
	return found.number, !pinned || found.number >= pin.At+size/slack
}

// pinEras returns the commands that move the pins on a generation's eras, and remove those of regions that are no members any more.
func (r *pinRound) pinEras(g *shard.Generation, peers []peer.View) (list []shard.Command) {
	for _, origin := range g.Origins() {
		eras := g.Eras(origin)
		for i := range peers {
			to, told := peers[i].Region, peers[i].Told[g.ID]
			var report *uint64
			if told != nil {
				report = new(eras.Kept + offsetSum(told.Points, origin))
			}
			find := func() (uint64, error) { return r.snap.EraOf(g, origin, told.Points.Frontier()) }
			if era, move := r.target(pinOf{g.ID, origin, to}, eras, r.replica.Config().KeptEras(), report, find); move {
				list = append(list, &shard.PinEras{Generation: g.ID, Origin: origin, Region: to, Era: era})
			}
		}
		for _, pin := range eras.Pins {
			if !slices.Contains(r.snap.Members(r.replica.Config()), pin.Region) {
				list = append(list, &shard.PinEras{Generation: g.ID, Origin: origin, Region: pin.Region, Remove: true})
			}
		}
	}
	return list
}

// offsetSum changes whenever an origin's points move on, or get more.
func offsetSum(points peer.Points, origin crdt.RegionID) (sum uint64) {
	for source, p := range points.All() {
		if source.Region == origin {
			sum += uint64(p.Offset) + 1
		}
	}
	return sum
}
