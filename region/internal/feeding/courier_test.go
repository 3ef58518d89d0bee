package feeding

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

type shardsFunc func(context.Context, keyspace.ShardID, shard.Command) (shard.Result, error)

func (f shardsFunc) Propose(ctx context.Context, to keyspace.ShardID, c shard.Command) (shard.Result, error) {
	return f(ctx, to, c)
}

func always(keyspace.ShardID) bool { return true }

func TestAWindowWithoutRowsCostsEachShardOneCommand(t *testing.T) {
	const shards = 6
	for allowed, want := range map[bool]int64{true: shards, false: shards * shards} {
		r := newRegion(t, shards, fileOf("{"+summed+"{tumbling: 1s}}", sums), usualLimits)
		r.put(0, 1000, 0, 3, 0)
		r.pass(time.Second)
		r.put(0, 2000, 0, 3, 0)
		r.flush()

		var commands atomic.Int64
		courier := NewCourier(shardsFunc(func(ctx context.Context, to keyspace.ShardID, c shard.Command) (shard.Result, error) {
			commands.Add(1)
			return r.machines[to].Propose(ctx, c)
		}), width(shards), func(keyspace.ShardID) bool { return allowed })
		courier.linger = func(int) time.Duration { return time.Hour } // a full parcel does not wait
		var rounds sync.WaitGroup
		for _, feeders := range r.feeders {
			feeders[0].c.Shards = courier
			rounds.Go(func() {
				if _, err := r.step(feeders[0]); err != nil {
					t.Error(err)
				}
			})
		}
		rounds.Wait()
		for _, id := range keyspace.Shards(shards) {
			if got := r.generation(id).Result().Watermark; got != 2000 || commands.Load() != want {
				t.Errorf("shard %d is at %d after %d commands, want %d", id, got, commands.Load(), want)
			}
		}
	}
}

func TestEachFeederGetsItsOwnAnswerOrTheParcelsFailure(t *testing.T) {
	for _, failure := range []error{nil, errLost} {
		synctest.Test(t, func(t *testing.T) {
			courier := NewCourier(shardsFunc(func(_ context.Context, _ keyspace.ShardID, c shard.Command) (res shard.Result, _ error) {
				for _, f := range c.(*shard.Feeds).List {
					res.Each = append(res.Each, shard.Result{Floor: int64(f.From)})
				}
				if len(res.Each) != 3 {
					t.Errorf("a parcel has %d Feeds", len(res.Each))
				}
				return res, failure
			}), width(64), always)
			var feeders sync.WaitGroup
			for _, from := range keyspace.Shards(6) {
				feeders.Go(func() {
					res, err := courier.Propose(t.Context(), 0, &shard.Feed{Edge: 1 + int(from)%2, From: from})
					if !errors.Is(err, failure) || (err == nil && res.Floor != int64(from)) {
						t.Errorf("shard %d gets %+v, %v", from, res, err)
					}
				})
			}
			feeders.Wait()
		})
	}
}

func TestTheParcelsOfAllEdgesAndShardsLeaveAsOneBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parcels = 4
		start := time.Now()
		var bursts [parcels]*clock.Burst
		var left [parcels]time.Duration
		courier := NewCourier(shardsFunc(func(ctx context.Context, to keyspace.ShardID, _ shard.Command) (shard.Result, error) {
			bursts[to] = clock.BurstOf(ctx)
			bursts[to].Arrive(func() { left[to] = time.Since(start) })
			return shard.Result{Each: make([]shard.Result, 1)}, nil
		}), width(64), always)
		var feeders sync.WaitGroup
		for _, to := range keyspace.Shards(parcels) {
			feeders.Go(func() {
				if _, err := courier.Propose(t.Context(), to, &shard.Feed{Edge: 1 + int(to)%2}); err != nil {
					t.Error(err)
				}
			})
		}
		feeders.Wait()
		for to, burst := range bursts {
			if burst == nil || burst != bursts[0] || left[to] != maxLinger {
				t.Errorf("parcel %d leaves after %v in burst %p, want %v and %p", to, left[to], burst, maxLinger, bursts[0])
			}
		}
	})
}

func TestAShardThatIsNotRaisedYetGetsItsFeedsOneByOne(t *testing.T) {
	r := newRegionAt(t, format.Feeds-1, 2, fileOf(table, byKey), usualLimits)
	r.apply(0, &shard.Raise{Format: format.Feeds})
	courier := NewCourier(shardsFunc(func(ctx context.Context, to keyspace.ShardID, c shard.Command) (shard.Result, error) {
		return r.machines[to].Propose(ctx, c)
	}), width(2), always)
	for _, feeders := range r.feeders {
		feeders[0].c.Shards = courier
	}
	r.put(0, 1000, 0, 3, 0)
	r.pass(time.Second)
	if r.check() == 0 {
		t.Error("nothing is fed")
	}
}

func width(shards int) func(crdt.GenerationID) int {
	return func(crdt.GenerationID) int { return shards }
}
