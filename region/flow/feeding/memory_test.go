package feeding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// memory is a shard.Memory that a test can bound later.
type memory struct {
	most int64 // 0: no bound
	used atomic.Int64
}

func (m *memory) Most() int64    { return cmp.Or(m.most, math.MaxInt64) }
func (m *memory) Charge(n int64) { m.used.Add(n) }
func (m *memory) Give(n int64)   { m.used.Add(-n) }

func (m *memory) Take(n int64) error {
	if m.used.Add(n) > m.Most() {
		m.Give(n)
		return errors.New("no room")
	}
	return nil
}

func TestTheViewsOfAllShardsShareTheNodesMemory(t *testing.T) {
	play := func(most int64) (used int64, sent traffic) {
		r := filled(t, fileOf(table, sums), usualLimits)
		r.views.most = most
		change := func(time int64) {
			for k := range 60 {
				r.put(0, time, k, 0, time)
			}
			r.flush()
		}
		change(2000)
		for _, m := range r.machines { // from here on only the views hold the memtables
			_, err := m.Checkpoint("written")
			r.must(err)
		}
		change(3000)
		used = r.views.used.Load()
		sent = r.pass(time.Minute)
		r.check()
		if left := r.views.used.Load(); left != 0 {
			t.Errorf("an idle job has %d bytes of views", left)
		}
		return used, sent
	}
	all, sent := play(0)
	if all == 0 || sent.replaced > 0 {
		t.Fatalf("without a bound, views of %d bytes send %+v", all, sent)
	}
	if used, sent := play(all / 2); used > all/2 || sent.replaced == 0 {
		t.Errorf("in %d bytes, views of %d send %+v", all/2, used, sent)
	}
}

func TestRunningTotalsStayWithinTheNodesMemoryAndGiveItBack(t *testing.T) {
	play := func(most int64) int64 {
		r := newRegion(t, 2, fileOf(strings.Replace(framed("sum(v)"), "k % 2", "k", 1), byKey), usualLimits)
		r.totals.most = most
		for second := range int64(44) {
			for k := range 8 {
				r.put(0, 2000*second, k, 0, 1)
			}
			if second > 40 {
				r.pass(time.Minute)
			}
		}
		r.check()
		used := r.totals.used.Load()
		ended, end := context.WithCancel(t.Context())
		end()
		for _, feeders := range r.feeders {
			feeders[0].run(ended)
		}
		if left := r.totals.used.Load(); left != 0 {
			t.Errorf("feeders that have ended keep %d bytes", left)
		}
		return used
	}
	all := play(0)
	if used := play(all / 2); used == 0 || used > all/2 {
		t.Errorf("the totals take %d bytes, and %d in half of that", all, used)
	}
}

func TestTheFiltersOfAJoinStayWithinTheNodesMemoryAndGiveItBack(t *testing.T) {
	play := func(most int64) int64 {
		r := newRegion(t, 1, "{name: a, retention: forever, allowed_lateness: 1h, "+joining+"join: {between: [0s, 40s], every: 1s}}", usualLimits)
		r.totals.most = most
		for k := range 100 {
			r.put(0, int64(k)*1000, k, 0, 0)
			r.put(1, int64(k+5)*1000, k, 0, 0)
		}
		r.put(0, 200_000, -1, 0, 0)
		r.put(1, 200_000, -2, 0, 0)
		r.flush()
		if pairs := len(r.result(0)); pairs != 100 {
			t.Errorf("in %d bytes it has %d pairs", most, pairs)
		}
		used := r.totals.used.Load()
		r.apply(0, &shard.DropGeneration{ID: r.id})
		if left := r.totals.used.Load(); left != 0 {
			t.Errorf("a deleted job keeps %d bytes", left)
		}
		return used
	}
	all := play(0)
	if used := play(all / 2); used == 0 || used > all/2 {
		t.Errorf("the filters take %d bytes, and %d in half of that", all, used)
	}
}

func TestATapMissesChangesIfItsViewHasNoRoom(t *testing.T) {
	play := func(most int64) (used int64, err error) {
		r := newRegion(t, 1, "{name: a, retention: forever, "+joining+"join: {type: inner}, window: {global: true}}", usualLimits)
		r.reads.most = most
		for k := range 8000 {
			r.put(0, 1000, k, 0, 0)
		}
		r.flush()
		var tap *shard.Tap
		r.view(0, 0, func(snap *shard.Snapshot, _ *shard.StageView) error {
			tap = snap.Tap(r.id)
			return nil
		})
		for k := range 2 {
			r.put(1, 2000, k, 0, 0)
			r.flush()
			_, err := r.machines[0].Checkpoint(fmt.Sprint("written", k)) // from here on only the tap holds the memtable
			r.must(err)
		}
		used = r.reads.used.Load()
		news, err := tap.Look()
		r.must(err)
		err = news.Changed(news.Generation(r.id).Result(), crdt.MinTime, func(*rows.Row) error { return nil })
		r.must(news.Close())
		if left := r.reads.used.Load(); left != 0 {
			t.Errorf("a tap without news keeps %d bytes", left)
		}
		return used, err
	}
	all, err := play(0)
	if all == 0 || err != nil {
		t.Fatalf("without a bound it takes %d bytes: %v", all, err)
	}
	if used, err := play(all / 2); used != 0 || !errors.Is(err, shard.ErrMissed) {
		t.Errorf("in half of that it takes %d: %v", used, err)
	}
}
