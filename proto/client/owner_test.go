package client_test

import (
	"testing"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestADeposedOwnerDoesNotOwnAShard(t *testing.T) {
	views := &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{
		{Region: "deposed", Owner: "deposed", Standing: "owning", Epoch: 1<<16 + 1},
		{Region: "owner", Owner: "owner", Standing: "owning", Epoch: 2<<16 + 2},
		{Region: "follower", Owner: "owner", Standing: "following", Epoch: 2<<16 + 2},
		{Region: "lost", Note: "cannot be reached"},
	}}
	for _, v := range views.GetRegions() {
		if got := client.Owns(views, v.GetRegion()); got != (v.GetRegion() == "owner") {
			t.Errorf("the region %q owns the shard: %t", v.GetRegion(), got)
		}
	}
}
