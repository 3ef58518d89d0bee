package cut

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// InStop returns the offsets and the commit times as watermarks of a rescale's Stop, under names that no region can have. The Stop has the
// greatest ones of all shards, and so their latest cut. Its own offsets are only where the workers happened to be.
func (c Cut) InStop() (list []catalog.StopTimes) {
	for _, x := range c.Times {
		list = append(list, catalog.StopTimes{Region: commitsInStop(x.Origin), Watermark: c.CommitTime(x.Origin)})
	}
	for _, at := range c.Offsets {
		list = append(list, catalog.StopTimes{Region: logInStop(at.Log), Watermark: at.Offset})
	}
	return list
}

func commitsInStop(origin crdt.RegionID) crdt.RegionID { return "+" + origin }

// logInStop has a hash, since a topic's name may be too long.
func logInStop(log crdt.Source) crdt.RegionID {
	return crdt.RegionID(fmt.Sprintf("#%x", xxh3.Hash(crdt.AppendSource(nil, log))))
}

// NarrowedBy narrows the cut at a Stop's offsets and time to the one InStop. A Stop that the previous release has found has none.
func (c Cut) NarrowedBy(stop catalog.Stop) Cut {
	named := map[crdt.RegionID]int64{}
	for _, t := range stop.Times {
		named[t.Region] = t.Watermark
	}
	hasCut := false
	for _, x := range c.Times {
		if time, ok := named[commitsInStop(x.Origin)]; ok {
			c, hasCut = c.WithCommitTime(x.Origin, time), true
		}
	}
	if hasCut {
		c.Offsets = lists.Map(c.Offsets, func(x catalog.LogOffset) catalog.LogOffset {
			x.Offset = min(x.Offset, named[logInStop(x.Log)])
			return x
		})
	}
	return c
}
