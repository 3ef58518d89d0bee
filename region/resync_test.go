package region

import (
	"context"
	"errors"
	"maps"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Two regions have read one source in different batches, and no log can prove that they read the same.
func TestARegionThatNothingProvesIsResynced(t *testing.T) {
	t.Parallel()
	cs := newClustersWith(t, 1, 2, func(*Options) {}, "a", "b")
	a, b := cs[0], cs[1]
	own := a.feed(a.apply(0, toyJob).GetJob().GetGeneration(), 0)
	own.send(0, 500, "x", "y") // one on each shard, so the rows show that b can continue both
	b.expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false", "1000 y n=1 s=2 r=1 false"})
	resync := func(ctx context.Context, region string) ([]uint32, error) {
		out, err := watershedv1.NewClusterServiceClient(a.conn(0)).ResyncRegion(ctx, &watershedv1.ResyncRegionRequest{Region: region})
		return out.GetShards(), err
	}
	if _, err := resync(t.Context(), "nowhere"); status.Code(err) != codes.NotFound {
		t.Errorf("an unknown region: %v", err)
	}
	if shards, err := resync(t.Context(), "a"); len(shards) > 0 || err != nil {
		t.Errorf("a region that waits for nothing: %v, %v", shards, err)
	}
	continued := *own
	continued.c, continued.at = b, maps.Clone(own.at)
	a.stop(0)
	continued.send(0, 500, "x")
	b.stop(0)
	a.start(0, Listeners{})
	own.send(0, 500, "x", "x")
	b.start(0, Listeners{})
	until(t, "a shard waits for a proof", func(ctx context.Context) error {
		shards, err := resync(ctx, "b")
		if err == nil && len(shards) == 0 {
			return errors.New("none does")
		}
		return err
	})
	b.expect(0, toyScan(0), []string{"1000 x n=3 s=6 r=3 false", "1000 y n=1 s=2 r=1 false"})
}
