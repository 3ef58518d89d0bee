package upkeep

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/shard"
)

// pinner keeps each other region's pins around the points that the region last reported. A region that is cut off, or that
// can't take anything, then finds its marks however late it comes back. It serves one leadership.
type pinner struct {
	replica Replica
	// looked has, for each pin, what was last looked up for it, so that a region that stands still costs no reads.
	looked map[pinOf]lookup
}

type pinOf struct {
	generation crdt.GenerationID
	source     crdt.Source
	region     crdt.RegionID
}

// lookup is a reported offset and the number of its mark.
type lookup struct {
	offset int64
	number uint64
}

// slack is the part of the ring by which a pin may trail its region.
const slack = 8

// commands returns what brings the pins up to date.
func (p *pinner) commands(peers []peer.View) (list []shard.Command, err error) {
	if p.replica.State().Format < shard.PinFormat {
		return nil, nil
	}
	snap, err := p.replica.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snap.Close()
	last := p.looked
	p.looked = map[pinOf]lookup{}
	for _, g := range snap.Generations() {
		var sources []*shard.SourceState
		for _, origin := range g.Origins() {
			sources = slices.AppendSeq(sources, g.Sources(origin))
		}
		for i := range peers {
			c, err := p.move(snap, g, sources, &peers[i], last)
			if err != nil {
				return nil, err
			}
			if len(c.Sources) > 0 {
				list = append(list, c)
			}
		}
		list = append(list, releasePins(g.ID, sources, snap.Members(p.replica.Config()))...)
	}
	return list, nil
}

// move returns the command that moves those of a region's pins that trail it.
func (p *pinner) move(snap *shard.Snapshot, g *shard.Generation, sources []*shard.SourceState, to *peer.View,
	last map[pinOf]lookup) (*shard.PinMarks, error) {
	ring := p.replica.Config().KeptMarks()
	c := &shard.PinMarks{Generation: g.ID, Region: to.Region}
	var reported crdt.Frontier
	if told := to.Told[g.ID]; told != nil {
		reported = told.Frontier
	}
	for _, st := range sources {
		pin, pinned := st.Pin(to.Region)
		point, known := reported[st.Source]
		switch {
		case st.Kept < pin.At+ring/slack:
		case known:
			key := pinOf{g.ID, st.Source, to.Region}
			found, ok := last[key]
			if !ok || found.offset != point.Offset {
				near, err := snap.Near(g, st.Source, point.Offset)
				if err != nil {
					return nil, err
				}
				found = lookup{point.Offset, near.Number}
			}
			p.looked[key] = found
			if !pinned || found.number >= pin.At+ring/slack {
				c.Sources = append(c.Sources, shard.MarkNumber{Source: st.Source, Number: found.number})
			}
		case !pinned && st.Kept >= ring/2: // it may stand at any mark that is still here
			c.Sources = append(c.Sources, shard.MarkNumber{Source: st.Source, Number: max(st.Kept, ring) - ring/2})
		}
	}
	slices.SortFunc(c.Sources, func(a, b shard.MarkNumber) int { return crdt.CompareSources(a.Source, b.Source) })
	return c, nil
}

// releasePins returns the commands that remove the pins of regions that are no members any more.
func releasePins(id crdt.GenerationID, sources []*shard.SourceState, members []crdt.RegionID) []shard.Command {
	var gone []crdt.RegionID
	for _, st := range sources {
		for _, pin := range st.Pins {
			if !slices.Contains(members, pin.Region) && !slices.Contains(gone, pin.Region) {
				gone = append(gone, pin.Region)
			}
		}
	}
	return lists.Map(gone, func(region crdt.RegionID) shard.Command { return &shard.PinMarks{Generation: id, Region: region} })
}
