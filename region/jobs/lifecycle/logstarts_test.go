package lifecycle

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAShardLagsOnlyWhileDeletedRecordsMayStillArrive(t *testing.T) {
	own, other := crdt.Source{Region: "a", Topic: "t"}, crdt.Source{Region: "b", Topic: "t"}
	start := catalog.LogOffset{Log: catalog.LogOf(own), Offset: 10}
	at := func(source crdt.Source, offset int64, ahead ...crdt.Source) router.Progress {
		return router.Progress{Known: true, Points: crdt.Frontier{source: {Offset: offset}}, Ahead: ahead}
	}
	for name, x := range map[string]struct {
		at   router.Progress
		lags bool
	}{
		"has no source of the region":     {at(other, 20), true},
		"waits for a copy":                {router.Progress{Points: at(own, 10).Points}, true},
		"is behind another region":        {at(own, 9, own), true},
		"is behind only in later records": {at(own, 10, own), false},
		"has lost them, like all regions": {at(own, 9), false},
	} {
		if got := lagsBefore(x.at, start); got != x.lags {
			t.Errorf("a shard that %s lags: %v", name, got)
		}
	}
}
