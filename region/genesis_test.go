package region

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// Region a was restored, under a new number. A node of b that has lost its disk since begins its shards as the others of b did, with a's
// first number: it replays their logs from there.
func TestAWipedNodeMatchesItsPeersAfterAnotherRegionWasRestored(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 3, 2, func(o *Options) { o.CheckEvery = 100 * time.Millisecond }, "a", "b")
	a, b := regions[0], regions[1]
	b.carried(0, 3)
	members := slices.Clone(b.config.Regions)
	members[0].Member = 3
	b.config.Regions = members
	for i := range 3 {
		a.stop(i)
		b.stop(i)
		if i == 1 {
			b.wipe(i)
		}
		b.start(i, Listeners{})
		until(t, "be ready", func(context.Context) error { return b.ready(i) })
	}
	until(t, "be as the others", func(ctx context.Context) error {
		for id, r := range b.nodes[1].node.local.All() {
			if d := r.Damage(); d != nil {
				t.Fatalf("shard %d is out: %s", id, d.What)
			}
			index := r.State().Index
			mine, ok, err := r.ChainAt(ctx, index)
			if err != nil || !ok {
				return errors.Join(err, errors.New("its state has moved on"))
			}
			theirs, ok, err := b.nodes[0].node.local.Get(r.Shard()).ChainAt(ctx, index)
			if err != nil || !ok || mine != theirs {
				return errors.Join(err, fmt.Errorf("shard %d at %d: %x, the others have %x", id, index, mine, theirs))
			}
		}
		return nil
	})
}
