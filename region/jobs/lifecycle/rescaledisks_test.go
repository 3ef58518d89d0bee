package lifecycle

import (
	"slices"
	"testing"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestACopyNeedsRoomForEachNodesShare(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		nodes      int
		size, free uint64
		fits       bool
	}{
		{3, 8, 21, true}, {3, 8, 20, false}, {12, 8, 9, true}, {12, 8, 8, false}, {3, 0, 5, true}, {3, 0, 4, false},
	} {
		node := &reportv1.NodeReport{Node: &watershedv1.NodeOverview{DiskFreeBytes: c.free * gib, DiskReservedBytes: 4 * gib}}
		region := &reportv1.RegionReport{Region: &watershedv1.RegionOverview{Replication: 3}, Nodes: slices.Repeat([]*reportv1.NodeReport{node}, c.nodes)}
		region.Nodes[0] = &reportv1.NodeReport{} // it has not answered
		if err := checkDisks([]*reportv1.RegionReport{region}, c.size*gib, 8); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
