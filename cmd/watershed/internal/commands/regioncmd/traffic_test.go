package regioncmd

import (
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTopologyShowsTheBacklogByJob(t *testing.T) {
	shard := &watershedv1.Shard{Lag: []*watershedv1.PeerLag{
		{Region: "eu", Reachable: true, RecordsBehind: 900, Traffic: &watershedv1.PeerTraffic{BacklogBytes: new(int64(3 << 20)), CatchUpMs: new(int64(5200)),
			Jobs: []*watershedv1.JobTraffic{{Job: "orders", BytesPerSecond: 1 << 19, BacklogBytes: 3 << 20}}}},
		{Region: "ap", Reachable: true, RecordsBehind: -1, Traffic: &watershedv1.PeerTraffic{Jobs: []*watershedv1.JobTraffic{{Job: "orders", BytesPerSecond: 1}}}},
	}}
	var out strings.Builder
	if err := topologyTables(&out, &watershedv1.TopologyResponse{Regions: []*watershedv1.Region{{Name: "us", Shards: []*watershedv1.Shard{shard, shard}}}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"eu 900 (3MiB to fetch, about 6s), ap unknown", "us eu orders 1MiB/s 6MiB", "us ap orders 2B/s unknown"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
