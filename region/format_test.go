package region

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/shard"
)

// TestANewDeploymentBeginsAtTheNewestFormat: without anybody asking for it, in all its regions.
func TestANewDeploymentBeginsAtTheNewestFormat(t *testing.T) {
	t.Parallel()
	for _, c := range newClusters(t, 1, 3, "a", "b") {
		c.raised()
	}
}

// raised waits until the newest format is in force. A job that is applied earlier pins older versions.
func (c *cluster) raised() {
	c.t.Helper()
	until(c.t, "the newest format in force in region "+c.config.Region, func(context.Context) error {
		for i := range c.config.Shards {
			if format := c.nodes[0].node.env.Router.State(keyspace.ShardID(i)).Format; format != shard.Format {
				return fmt.Errorf("shard %d is at format %d", i, format)
			}
		}
		return nil
	})
}

// A checkpoint has the state of shard 0 as the last of all, so its note on the format may be ahead of
// other shards.
func TestAShardRestoredAtAnOlderFormatIsRaisedToShardZeros(t *testing.T) {
	t.Parallel()
	silent := listen(t, "127.0.0.1:0") // a region that is yet to come keeps the format down
	t.Cleanup(func() { _ = silent.Close() })
	c := newClustersWith(t, 1, 2, func(o *Options) {
		o.Config.Regions = append(slices.Clone(o.Config.Regions), config.Region{Name: "b", Member: 2, GRPC: []string{silent.Addr().String()}})
	}, "a")[0]
	r := c.nodes[0].node.env.Router
	until(t, "shard 0 to note that all shards are raised", func(ctx context.Context) error {
		kept := r.State(0).Note("beginning")
		if kept.Revision == 0 {
			return errors.New("the region is not founded yet")
		}
		value := fmt.Sprintf(`{"version":1,"begins":%d,"given":%[1]d}`, shard.Format)
		res, err := r.Propose(ctx, 0, &shard.Note{Name: "beginning", Revision: kept.Revision, Value: []byte(value)})
		if err == nil && res.Code != shard.Applied {
			err = fmt.Errorf("%v: %s", res.Code, res.Reason)
		}
		return err
	})
	if format := r.State(1).Format; format != 1 {
		t.Fatalf("shard 1 is at format %d already", format)
	}
	for _, command := range shard.Raising(shard.Format) {
		if _, err := r.Propose(t.Context(), 0, command); err != nil {
			t.Fatal(err)
		}
	}
	until(t, "shard 1 to follow", func(context.Context) error {
		if format := r.State(1).Format; format != shard.Format {
			return fmt.Errorf("it is at format %d", format)
		}
		return nil
	})
}
