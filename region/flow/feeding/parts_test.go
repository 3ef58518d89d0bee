package feeding

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// room is a budget.Memory of a fixed size.
type room struct{ used, most int64 }

func (m *room) Charge(n int64) { m.used += n }
func (m *room) Give(n int64)   { m.used -= n }
func (m *room) Most() int64    { return m.most }

func (m *room) Take(n int64) error {
	if m.used+n > m.most {
		return errTooMany
	}
	m.used += n
	return nil
}

// openWindow returns a region whose second stage reads an open window of 200 rows, and the memory of its feeders' caches.
func openWindow(t *testing.T, rest string, bytes int64) (*region, *cache.Pool) {
	r, pool := newRegion(t, 2, fileOf("{"+summed+"{tumbling: 1m}}", rest), usualLimits), cache.NewPool(&room{most: bytes})
	for _, feeders := range r.feeders {
		feeders[0].parts = newPartCache(pool)
	}
	for k := range 200 {
		r.put(0, 1000, k, k%3, k%50)
	}
	r.pass(time.Minute)
	return r, pool
}

// churn changes some rows of the window in each of many rounds, and checks the fed bytes after each.
func churn(r *region, seed uint64, before func(round int)) {
	random := rand.New(rand.NewPCG(seed, 1))
	for round := range 20 {
		for range 8 {
			r.put(0, int64(2000+round), random.IntN(220), random.IntN(6), []any{-60, 1, 60, 0.1, "null"}[random.IntN(5)])
		}
		before(round)
		if r.pass(2 * time.Second); r.check() == 0 {
			r.t.Fatal("the open window is not fed")
		}
	}
}

func TestCachedPartsGiveTheBytesOfTheirRows(t *testing.T) {
	for i, rest := range []string{
		top,
		top + ", window: {hopping: 4m, every: 2m}",
		top + ", window: {cumulative: 4m, every: 2m}",
		`sources: [{stage: in, aggregates: {most: max(v), n: count(), s: sum(v), d: approx_distinct(v)}}]`,
		`sources: [{stage: in, key: [k], aggregates: {least: min(v)}}]`,
	} {
		r, pool := openWindow(t, rest, 1<<30)
		churn(r, uint64(i), func(int) {})
		if s := pool.Stats(); s.Misses > 4 || s.Hits == 0 {
			t.Errorf("%s: %+v, want at most two misses on each shard", rest, s)
		}
		r.put(0, 600_000, 0, 0, 0)
		if r.pass(time.Minute); pool.Stats().Bytes != 0 {
			t.Errorf("%s: a closed window keeps %+v", rest, pool.Stats())
		}
	}
}

func TestWindowsOfWindowsAreCachedByKey(t *testing.T) {
	for seed, window := range []string{"{tumbling: 1s}", "{hopping: 3s, every: 1s}", "{cumulative: 3s, every: 1s}"} {
		rest := `sources: [{stage: in, key: [k], aggregates: {v: max(v), n: count()}}], window: {tumbling: 6s}`
		playAtRandom(newRegion(t, 2, fileOf("{"+summed+window+"}", rest), usualLimits), uint64(seed))
	}
}

func TestSlicesThatShareASlotTimeStayApart(t *testing.T) {
	for seed, window := range []string{"{cumulative: 8s, every: 2s}", "{hopping: 5s, every: 2s}", "{hopping: 4s, every: 2s, offset: 1s}"} {
		for _, key := range []string{"key: [k], ", ""} {
			rest := `sources: [{stage: in, ` + key + `aggregates: {v: max(v), n: count()}}], window: ` + window
			playAtRandom(newRegion(t, 2, fileOf("{"+summed+"{tumbling: 1s}}", rest), usualLimits), uint64(seed))
		}
	}
}

func TestAPartWithoutRoomIsLoadedEverMoreSeldom(t *testing.T) {
	r, pool := openWindow(t, top, 1000)
	churn(r, 0, func(int) {})
	if s := pool.Stats(); s.Rejections != 2*4 || s.Bytes != 0 {
		t.Errorf("%+v, want each shard to try at its misses 2, 4, 8 and 16", s)
	}
}

func TestCachedPartsDoNotCountAFailedRoundTwice(t *testing.T) {
	r, _ := openWindow(t, top, 1<<30)
	churn(r, 0, func(round int) {
		if round%5 != 4 {
			return
		}
		r.pass(2 * time.Second)
		for k := range 8 { // new rows, so that no withdrawal shows the repeat
			r.put(0, 3000, 1000*round+k, k%3, 1)
		}
		r.flush()
		r.carry = func(keyspace.ShardID, *shard.Feed, func()) error { return errLost }
		r.clock = r.clock.Add(2 * time.Second)
		if _, err := r.step(r.feeders[0][0]); err == nil {
			t.Fatal("the round has not failed")
		}
		r.carry = nil
	})
}
