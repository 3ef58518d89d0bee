package peering

import (
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// A region whose nodes know the previous format follows the others into it, however low its shards are.
func TestARegionIsOlderOnlyIfANodeLacksThePreviousFormat(t *testing.T) {
	const silent = 0
	for known, want := range map[uint32]bool{silent: false, format.Previous - 1: true, format.Previous: false, format.Newest: false} {
		region := &watershedv1.Region{Nodes: []*watershedv1.Node{{Format: format.Newest}, {Format: known}}, Shards: []*watershedv1.Shard{{Format: 1}}}
		if got := lacksPrevious(region); got != want {
			t.Errorf("with a node that knows format %d: %t", known, got)
		}
	}
}
