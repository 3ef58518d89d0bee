package coordinator

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

func TestASourceBeginsWhereOtherRegionsSawItBegin(t *testing.T) {
	f := newFixture(t, "b")
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
	old := crdt.Source{Region: "a", Topic: "events"}
	var looks, requests atomic.Int64
	f.c.o.Holders = func(crdt.GenerationID, []crdt.Source) ([]crdt.RegionID, bool) {
		if looks.Add(1) < 3 {
			return nil, false
		}
		return []crdt.RegionID{"b"}, true
	}
	f.c.o.FirstPointsIn = func(context.Context, []crdt.RegionID, crdt.GenerationID) (crdt.Frontier, error) {
		if requests.Add(1) < 3 {
			return nil, errors.New("no response")
		}
		return crdt.Frontier{old: crdt.FirstPoint(old, 7)}, nil
	}
	id := f.apply("")
	f.run()
	f.await("two sources", func() bool { return f.sources(id) == 2 })
	decided := f.c.catalog().Decided(id)
	if decided[0].Point != crdt.FirstPoint(old, 7) || decided[1].Point.Offset != 101 {
		t.Fatalf("the sources begin at %+v, not at the forgotten offset 7 and the log's start 101", decided)
	}
}
