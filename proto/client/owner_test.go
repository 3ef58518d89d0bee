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

func TestAnOwnerIsConfirmedByItsLeaseOrByAllRegions(t *testing.T) {
	leased := &watershedv1.ShardOwnership{Owner: "a", Standing: "owning", Serves: true}
	unleased := &watershedv1.ShardOwnership{Owner: "a", Standing: "owning"}
	follower := &watershedv1.ShardOwnership{Owner: "a", Standing: "following"}
	silent := &watershedv1.ShardOwnership{Note: "cannot be reached"}
	for name, x := range map[string]struct {
		views       []*watershedv1.ShardOwnership
		unconfirmed bool
	}{
		"the owner has a lease": {[]*watershedv1.ShardOwnership{silent, leased, follower}, false},
		"all regions respond":   {[]*watershedv1.ShardOwnership{unleased, follower}, false},
		"the owner is cut off":  {[]*watershedv1.ShardOwnership{unleased, silent}, true},
		"the owner is silent":   {[]*watershedv1.ShardOwnership{silent, follower}, true},
	} {
		if got := client.OwnerUnconfirmed(&watershedv1.OwnershipResponse{Regions: x.views}); got != x.unconfirmed {
			t.Errorf("%s: unconfirmed is %t", name, got)
		}
	}
}
