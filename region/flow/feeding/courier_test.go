package feeding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

type shardsFunc func(context.Context, keyspace.ShardID, shard.Command) (shard.Result, error)

func (f shardsFunc) Propose(ctx context.Context, to keyspace.ShardID, c shard.Command) (shard.Result, error) {
	return f(ctx, to, c)
}

// patient returns a Courier that waits for the feeders of all shards.
func patient(shards Shards) *Courier {
	c := NewCourier(shards)
	c.linger = func(int) time.Duration { return time.Hour }
	return c
}

func wideRoute(edge int) route { return route{edge: edge, shards: keyspace.ShardRange{Count: 64}} }

// feedsTo returns a feeder's Feeds for the first n shards of a wideRoute.
func feedsTo(n int, f *shard.Feed) []*shard.Feed {
	return append(slices.Repeat([]*shard.Feed{f}, n), make([]*shard.Feed, 64-n)...)
}

func ignore(keyspace.ShardID, *shard.Result, error) {}

func TestAWindowWithoutRowsCostsEachShardOneCommand(t *testing.T) {
	const shards = 6
	r := newRegion(t, shards, fileOf("{"+summed+"{tumbling: 1s}}", sums), usualLimits)
	r.put(0, 1000, 0, 3, 0)
	r.pass(time.Second)
	r.put(0, 2000, 0, 3, 0)
	r.flush()

	r.courier, r.sent = patient(r), traffic{}
	r.stepAll(0)
	for _, id := range keyspace.Shards(shards) {
		if got := r.generation(id).Result().Watermark; got != 2000 || r.sent.feeds != shards {
			t.Errorf("shard %d is at %d after %d commands, want %d", id, got, r.sent.feeds, shards)
		}
	}
}

func TestAShuffleCostsEachShardOneCommand(t *testing.T) {
	r := newRegion(t, minWide, fileOf(table, sums), usualLimits)
	r.pass(time.Minute)
	for k := range 2000 {
		r.put(0, 1000, k, k+1, k)
	}
	r.flush()

	r.courier, r.sent = patient(r), traffic{}
	r.stepAll(0)
	if slots := r.check(); slots != 2000 || r.sent.feeds != minWide {
		t.Errorf("%d slots take %d commands, want 2000 and %d", slots, r.sent.feeds, minWide)
	}
}

// The middle stages show that shared commands mark all their rows.
func TestSharedCommandsLeaveTheBytesThatTheInputGives(t *testing.T) {
	long.Test(t, "it plays many histories")
	const last = `sources: [{stage: mid, aggregates: {n: count(), v: sum(v)}}]`
	tumbling := "{" + summed + "{tumbling: 2s}}"
	for i, stages := range []string{
		table + ", mid: {" + sums + "}",
		table + `, mid: {sources: [{stage: in, key: [g, k]}], select: {v: v}}`,
		table + `, mid: {sources: [{stage: in, key: [g], aggregates: {v: max(v)}}]}`,
		table + `, mid: {sources: [{stage: in, key: [g], aggregates: {v: distinct(v)}}]}`,
		table + `, mid: {sources: [{as: a, stage: in, key: {k: g}}, {as: b, topic: b, ` + upserts + `}], join: {type: left}, select: {v: a.v}}`,
		tumbling + ", mid: {" + sums + ", window: {hopping: 8s, every: 4s}}",
		tumbling + `, mid: {sources: [{stage: in, key: [g], aggregates: {v: max(v)}}]}`,
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := newRegion(t, minWide, fileOf(stages, last), usualLimits)
			r.courier = NewCourier(r)
			playAtRandom(r, uint64(i))
		})
	}
}

func TestEachFeederGetsItsOwnAnswerOrTheParcelsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failures := []error{nil, errLost}
		courier := NewCourier(shardsFunc(func(_ context.Context, to keyspace.ShardID, c shard.Command) (res shard.Result, _ error) {
			for _, f := range c.(*shard.Feeds).List {
				res.Each = append(res.Each, shard.Result{Floor: int64(f.From)})
			}
			if len(res.Each) != 3 {
				t.Errorf("a parcel has %d Feeds", len(res.Each))
			}
			return res, failures[to]
		}))
		var feeders sync.WaitGroup
		for _, from := range keyspace.Shards(6) {
			feeders.Go(func() {
				var errs []error
				courier.send(t.Context(), wideRoute(1+int(from)%2), feedsTo(2, &shard.Feed{From: from}), func() {}, func(_ keyspace.ShardID, res *shard.Result, err error) {
					if errs = append(errs, err); err == nil && res.Floor != int64(from) {
						t.Errorf("shard %d gets %+v", from, res)
					}
				})
				if !slices.EqualFunc(errs, failures, errors.Is) {
					t.Errorf("shard %d gets %v", from, errs)
				}
			})
		}
		feeders.Wait()
	})
}

func TestThePollsOfAllEdgesLeaveAsOneBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const parcels = 2 * 64
		start := time.Now()
		var bursts [parcels]*clock.Burst
		var left [parcels]time.Duration
		courier := NewCourier(shardsFunc(func(ctx context.Context, to keyspace.ShardID, c shard.Command) (shard.Result, error) {
			i := 2*int(to) + c.(*shard.Feeds).List[0].Edge
			bursts[i] = clock.BurstOf(ctx)
			bursts[i].Arrive(func() { left[i] = time.Since(start) })
			return shard.Result{Each: make([]shard.Result, 1)}, nil
		}))
		var feeders sync.WaitGroup
		for edge := range 2 {
			feeders.Go(func() {
				courier.send(t.Context(), wideRoute(edge), feedsTo(64, &shard.Feed{Edge: edge}), func() {}, ignore)
			})
			clock.Sleep(t.Context(), time.Millisecond)
		}
		feeders.Wait()
		for i, burst := range bursts {
			if burst == nil || burst != bursts[0] || left[i] != maxLinger {
				t.Errorf("parcel %d leaves after %v in burst %p, want %v and %p", i, left[i], burst, maxLinger, bursts[0])
			}
		}
	})
}

func TestFewFeedsWaitLittleAndThoseOfOneShardNeverMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		courier := NewCourier(shardsFunc(func(_ context.Context, _ keyspace.ShardID, c shard.Command) (shard.Result, error) {
			if n := len(c.(*shard.Feeds).List); n != 1 {
				t.Errorf("a parcel has %d Feeds", n)
			}
			return shard.Result{}, errLost
		}))
		var feeders sync.WaitGroup
		for range 2 {
			feeders.Go(func() { courier.send(t.Context(), wideRoute(1), feedsTo(2, new(shard.Feed)), func() {}, ignore) })
		}
		feeders.Wait()
		if took := time.Since(start); took != maxLinger/32 {
			t.Errorf("they have waited %v", took)
		}
	})
}

func TestAShipmentWaitsForRoundsAndForTheLastShipmentButNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, r := time.Now(), wideRoute(1)
		left := make(chan string, 5)
		courier := NewCourier(shardsFunc(func(_ context.Context, _ keyspace.ShardID, c shard.Command) (shard.Result, error) {
			left <- fmt.Sprint(len(c.(*shard.Feeds).List), " at ", time.Since(start).Round(time.Second))
			clock.Sleep(t.Context(), time.Second)
			return shard.Result{}, errLost
		}))
		var feeders sync.WaitGroup
		for from, round := range []struct{ begins, takes time.Duration }{{0, 0}, {0, 1000}, {1100, 0}, {1300, 0}, {4000, 0}, {4000, 9000}} {
			feeders.Go(func() {
				clock.Sleep(t.Context(), round.begins*time.Millisecond)
				release := courier.hold(r)
				clock.Sleep(t.Context(), round.takes*time.Millisecond)
				courier.send(t.Context(), r, feedsTo(1, &shard.Feed{From: keyspace.ShardID(from)}), release, ignore)
			})
		}
		for _, want := range []string{"2 at 1s", "2 at 2s", "1 at 6s", "1 at 13s"} {
			if got := <-left; got != want {
				t.Errorf("a shipment leaves with %s, want %s", got, want)
			}
		}
		feeders.Wait()
	})
}

func TestFeedersThatRestAboutAsLongBeginTogether(t *testing.T) {
	courier := NewCourier(nil)
	for _, c := range []struct {
		edge           int
		now, due, want int64
	}{{1, 0, 800, 800}, {1, 100, 1100, 800}, {1, 100, 600, 800}, {2, 100, 900, 900}, {1, 100, 200, 200}, {1, 1000, 2000, 2000}} {
		if got := courier.book(wideRoute(c.edge), time.UnixMilli(c.now), time.UnixMilli(c.due)).UnixMilli(); got != c.want {
			t.Errorf("%+v: it begins at %d", c, got)
		}
	}
	if len(courier.booked) != 1 {
		t.Errorf("past times are kept: %v", courier.booked)
	}
}
