package region

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// copyBehind is a log whose copies of region c's partition 0 end at offset 10, and are read by nobody.
type copyBehind struct{ coordinator.Logs }

func (copyBehind) CopyEnd(_ context.Context, log crdt.Source, _ string) (int64, bool, error) {
	return 10, log.Region == "c" && log.Partition == 0, nil
}

// A region is lost, owning everything, and removed by force. Its logs end where the others have come, who say what of their copies is given up.
func TestAForcedRemovalSealsTheRegionsLogsAndSaysWhatIsLost(t *testing.T) {
	t.Parallel()
	cs := newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Logs = copyBehind{o.Parts.Logs} }, "c", "a", "b")
	lost := cs[0]
	lost.feed(lost.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 500, "x", "y")
	for _, c := range cs {
		c.expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false", "1000 y n=1 s=2 r=1 false"})
	}
	lost.stop(0)
	var out *watershedv1.RemoveRegionResponse
	until(t, "remove the region", func(context.Context) (err error) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		out, err = watershedv1.NewClusterServiceClient(cs[1].conn(0)).RemoveRegion(ctx, &watershedv1.RemoveRegionRequest{Region: "c", Force: true})
		return err
	})
	if said := strings.Join(out.GetLost(), "\n"); !strings.HasSuffix(said, "c/events/0: can't seal the partition (mark it as ended) yet: 3 records from offset 7 on "+
		"must first be read from the partition's copy in region a, and the jobs did not read them in time; can't seal the partition (mark it as ended) yet: 3 records from offset 7 on must first be read from the partition's copy in region b, and the jobs did not read them in time") {
		t.Errorf("given up: %s", said)
	}
	for _, c := range cs[1:] {
		log := crdt.Source{Region: "c", Topic: "events"}
		until(t, "seal the log", func(context.Context) error {
			if seal := c.nodes[0].node.local.Get(0).State().Catalog().Seal(log); seal == nil || seal.Top() != 7 {
				return fmt.Errorf("it is %+v", seal)
			}
			return nil
		})
	}
}
