package summary

import (
	"testing"

	"google.golang.org/protobuf/proto"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestALinkAddsUpItsShardsAndHidesNoUnknownOne(t *testing.T) {
	backlog := func(bytes, ms int64) *watershedv1.PeerTraffic {
		return &watershedv1.PeerTraffic{BacklogBytes: &bytes, CatchUpMs: &ms, Jobs: []*watershedv1.JobTraffic{{Job: "j", BacklogBytes: bytes}}}
	}
	linkOf := func(lags ...*watershedv1.PeerLag) *watershedv1.RegionLink {
		status := new(reportv1.Status)
		for _, lag := range lags {
			AddLeader(status, &watershedv1.Shard{Lag: []*watershedv1.PeerLag{lag}})
		}
		return status.Links[0]
	}
	l := linkOf(&watershedv1.PeerLag{RecordsBehind: 7, Traffic: backlog(100, 5)}, &watershedv1.PeerLag{Traffic: backlog(20, 9)})
	if l.RecordsBehind != 7 || !proto.Equal(l.Traffic, backlog(120, 9)) {
		t.Errorf("two shards with a backlog: %v", l)
	}
	l = linkOf(&watershedv1.PeerLag{RecordsBehind: -1, Traffic: new(watershedv1.PeerTraffic)}, &watershedv1.PeerLag{Traffic: backlog(0, 0)})
	if l.RecordsBehind != -1 || l.Traffic.BacklogBytes != nil || l.Traffic.CatchUpMs != nil {
		t.Errorf("an unknown shard and a current one: %v", l)
	}
}
