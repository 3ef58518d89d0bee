package peer

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
)

func TestANewLeaderSkipsOnlyWhatItHas(t *testing.T) {
	src := source("a", 0)
	at := func(offset int64) *Summary {
		return &Summary{Points: PointsOf(crdt.Frontier{src: crdt.FirstPoint(src, offset)})}
	}
	server := new(summarizer)
	for second := range int64(21) {
		server.list, server.index = []*Summary{at(second)}, uint64(100+second)
		server.addBookmark(time.Unix(second, 0), table.Tips{1: {Position: uint64(second)}})
	}
	for _, c := range []struct{ offset, writes, want uint64 }{{20, 20, 120}, {19, 20, 115}, {20, 12, 110}, {9, 20, 0}} {
		puller := newPeerSummaries()
		puller.told[crdt.GenerationID{}], puller.tips = at(int64(c.offset)), table.Tips{1: {Position: c.writes}}
		if got := server.cursorFor(puller); got != c.want {
			t.Errorf("%+v: the stream begins after %d", c, got)
		}
	}
}
