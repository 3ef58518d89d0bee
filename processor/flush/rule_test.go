package flush

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/income"
)

const ms = time.Millisecond

var epoch = time.Unix(1000, 0)

func newRule() *Rule {
	return &Rule{Interval: 40 * ms, EmptyInterval: time.Second, Pacer: beat.NewPacer(2)}
}

// busy is a shard whose batch has records again right after each flush.
type busy struct {
	Batch
	flushes int
	moments []time.Time
	longest time.Duration // between two of them
}

func times(n int, b Batch) (out []*busy) {
	for range n {
		b.Flushed, b.News, b.Live = epoch, true, true
		out = append(out, &busy{Batch: b})
	}
	return out
}

// play flushes shards by a rule for a while, and returns the prices of the flushes for each waiter.
func play(r *Rule, shards []*busy, d time.Duration) (paid [waiters]time.Duration) {
	for now := epoch; now.Before(epoch.Add(d)); now = now.Add(10 * ms) {
		for _, s := range shards {
			s.longest = max(s.longest, now.Sub(s.Flushed))
			if at, payer := r.Due(s.Batch); !at.After(now) {
				r.Pay(now, payer, Advance{Job: s.Job, Ranges: s.Ranges, Gathered: now.Sub(s.Flushed), Replicated: s.Replicated})
				paid[payer] += price(s.Ranges)
				s.Flushed = now
				s.flushes++
				s.moments = append(s.moments, now)
			}
		}
	}
	return paid
}

func drawBatch(t *rapid.T) Batch {
	flag := func(name string) bool { return rapid.Bool().Draw(t, name) }
	return Batch{Flushed: epoch.Add(time.Duration(rapid.Int64Range(0, int64(MaxWait)).Draw(t, "flushed"))),
		Ranges: rapid.SampledFrom([]int{1, 4, 64, 512}).Draw(t, "ranges"), News: flag("news"), Live: flag("live"),
		Read: flag("read"), Watched: flag("watched"), Followed: flag("followed"), Replicated: flag("replicated")}
}

// drawRule returns a rule with any debts.
func drawRule(t *rapid.T) *Rule {
	r := newRule()
	for w := Reader; w < waiters; w++ {
		r.Pay(epoch, w, Advance{Ranges: rapid.IntRange(0, 10_000).Draw(t, "debt"), Replicated: true})
	}
	return r
}

func TestAnyLoadStaysWithinTheBudgetAndNoBatchWaitsTooLong(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var shards []*busy
		for range rapid.IntRange(1, 4).Draw(t, "kinds") {
			shards = append(shards, times(rapid.SampledFrom([]int{1, 8, 64}).Draw(t, "shards"), drawBatch(t))...)
		}
		const d = 10 * time.Second
		paid := play(newRule(), shards, d)
		most := time.Second + d + MaxWait + price(512)
		if others := paid[Watcher] + paid[Follower] + paid[Replication] + paid[Nobody]; max(paid[Reader], others, 4*paid[Nobody]-3*price(512)) > most {
			t.Fatalf("the waiters have paid %v, and each bucket has earned %v", paid, most)
		}
		var unpaid time.Duration
		for _, s := range shards {
			if s.longest > MaxWait {
				t.Fatalf("%+v waited too long", *s)
			}
			unpaid += price(s.Ranges) * (d / (MaxWait - unwatchedIntervals*40*ms))
		}
		if paid[Free] > unpaid {
			t.Fatalf("flushes for %v were free, and the longest wait explains %v", paid[Free], unpaid)
		}
	})
}

func TestOneMoreWaiterNeverDelaysABatchThatSomebodyWaitsFor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, b := drawRule(t), drawBatch(t)
		b.Followed = b.Followed || !b.Watched && !b.Replicated
		before, _ := r.Due(b)
		*rapid.SampledFrom([]*bool{&b.Read, &b.Watched, &b.Followed, &b.Pressing}).Draw(t, "waiter") = true
		if after, _ := r.Due(b); after.After(before) {
			t.Fatalf("%+v is due %v later", b, after.Sub(before))
		}
	})
}

func TestWhatIsPressingGoesAtOnceAndForFree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawBatch(t)
		b.Pressing = true
		if at, payer := drawRule(t).Due(b); at.After(b.Flushed) || payer != Free {
			t.Fatalf("due after %v, for waiter %d", at.Sub(b.Flushed), payer)
		}
	})
}

func TestAllBatchesButThoseOfReadsGoOnOneClock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, b := drawRule(t), drawBatch(t)
		b.Read = false
		if at, _ := r.Due(b); at.Sub(epoch)%r.Interval != 0 || !at.After(b.Flushed) {
			t.Fatalf("flushed at %v, and due at %v", b.Flushed.Sub(epoch), at.Sub(epoch))
		}
	})
}

func TestALongerWaitNeverEndsSooner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, flushed := newRule(), drawBatch(t).Flushed
		var last time.Duration
		for wait := r.Interval; wait < 10*r.Interval; wait += ms {
			got := r.aligned(flushed, r.Interval, wait)
			if got < last || got > wait {
				t.Fatalf("a wait of %v ends after %v, and the next shorter one after %v", wait, got, last)
			}
			last = got
		}
	})
}

// Each moment costs an fsync on every replica, and a packet on every link, however many Advances it has.
func TestTheShardsOfAWideJobAreFlushedTogether(t *testing.T) {
	r, shards := newRule(), times(16, Batch{Ranges: 16, Replicated: true})
	for i, s := range shards {
		s.Flushed = epoch.Add(-time.Duration(i) * 15 * ms)
	}
	const d = time.Minute
	play(r, shards, d)
	moments := map[time.Time]bool{}
	for _, s := range shards {
		for _, at := range s.moments {
			moments[at] = true
		}
	}
	if each := len(shards[0].moments); len(moments) > 2*each {
		t.Errorf("a shard was flushed %d times, and all of them at %d moments", each, len(moments))
	}
}

func TestASmallJobMeetsItsDeadlines(t *testing.T) {
	for want, b := range map[time.Duration]Batch{40 * ms: {Followed: true}, 200 * ms: {}} {
		b.Ranges = 4
		shards := times(8, b)
		if play(newRule(), shards, time.Minute); shards[7].longest != want {
			t.Errorf("%+v, want a flush every %v", *shards[7], want)
		}
	}
	for want, b := range map[time.Duration]Batch{2 * time.Second: {News: true}, time.Second: {Live: true}} {
		b.Flushed, b.Watched = epoch, true
		if at, _ := newRule().Due(b); at.Sub(epoch) != want {
			t.Errorf("%+v is due after %v, want %v", b, at.Sub(epoch), want)
		}
	}
}

func TestAReplicatedJobThatNobodyReadsGetsHalfTheFlushesIfItIsWide(t *testing.T) {
	for _, c := range []struct {
		shards int
		batch  Batch
		want   time.Duration // between two flushes, on average
	}{
		{4, Batch{Ranges: 4}, 40 * ms},
		{16, Batch{Ranges: 16}, 250 * ms},
		{16, Batch{Ranges: 16, Followed: true}, 125 * ms}, // each shard by itself pays in full
		{16, Batch{Ranges: 16, Watched: true}, 125 * ms},
		{32, Batch{Ranges: 64}, time.Second},
		{64, Batch{Ranges: 64}, 1500 * ms},
		{64, Batch{Ranges: 64, Followed: true}, 1385 * ms},
	} {
		const d = 2 * time.Minute
		c.batch.Replicated = true
		shards, flushes := times(c.shards, c.batch), 0
		play(newRule(), shards, d)
		for _, s := range shards {
			flushes += s.flushes
		}
		if got := d * time.Duration(c.shards) / time.Duration(flushes); (got - c.want).Abs() > c.want/20 {
			t.Errorf("%d shards with %+v are flushed every %v, want %v", c.shards, c.batch, got, c.want)
		}
	}
}

// intervalOf returns the mean time between the flushes of a task whose shards are all due together.
func intervalOf(shards int, b Batch) time.Duration {
	const d = 2 * time.Minute
	r, flushes := newRule(), 0
	for b.Flushed, b.News, b.Live = epoch, true, true; b.Flushed.Before(epoch.Add(d)); flushes++ {
		at, waiter := r.Due(b)
		for place := range shards {
			r.Pay(at, waiter, Advance{Ranges: b.Ranges, Place: place, Gathered: at.Sub(b.Flushed), Replicated: b.Replicated})
		}
		b.Flushed = at
	}
	return d / time.Duration(flushes)
}

func TestAFlushThatSomebodyWaitsForIsPricedByNode(t *testing.T) {
	for _, c := range []struct {
		shards int
		batch  Batch
		want   time.Duration
	}{
		{16, Batch{Ranges: 16, Followed: true}, 40 * ms},
		{32, Batch{Ranges: 21, Followed: true}, 61 * ms},
		{32, Batch{Ranges: 64, Followed: true}, 143 * ms},
		{64, Batch{Ranges: 64, Watched: true}, 230 * ms},
		{16, Batch{Ranges: 16}, 250 * ms},
	} {
		c.batch.Replicated = true
		if got := intervalOf(c.shards, c.batch); (got - c.want).Abs() > c.want/20 {
			t.Errorf("%d shards with %+v are flushed every %v, want %v", c.shards, c.batch, got, c.want)
		}
	}
}

func TestFollowedAndUnfollowedShardsTogetherCostNoMoreThanFollowedOnes(t *testing.T) {
	shards := append(times(12, Batch{Ranges: 16, Replicated: true, Followed: true}), times(4, Batch{Ranges: 16, Replicated: true})...)
	if paid := play(newRule(), shards, time.Minute); paid[Follower]+paid[Replication] > 62*time.Second {
		t.Errorf("a minute has cost %v", paid)
	}
}

func TestAWatchIsPromptBesideAHundredFollowedJobsAndAnyReads(t *testing.T) {
	watched := times(1, Batch{Job: income.Job{1}, Ranges: 4, Watched: true, Followed: true})
	others := append(times(800, Batch{Ranges: 4, Followed: true}), times(64, Batch{Ranges: 512, Read: true})...)
	if play(newRule(), append(others, watched...), 10*time.Second); watched[0].longest != 40*ms {
		t.Errorf("it waited for %v", watched[0].longest)
	}
}

func TestACheapBatchGoesMoreOftenThanADearOne(t *testing.T) {
	cheap, dear := times(1, Batch{Ranges: 1, Read: true}), times(64, Batch{Ranges: 512, Read: true})
	if play(newRule(), append(dear, cheap...), 30*time.Second); cheap[0].longest > MaxWait/10 {
		t.Errorf("it waited for %v, and a dear one for %v", cheap[0].longest, dear[63].longest)
	}
}

// jobOf returns the busy shards of a job that another region follows.
func jobOf(id byte, shards int) []*busy {
	return times(shards, Batch{Job: income.Job{id}, Ranges: 32, Followed: true, Replicated: true})
}

func TestJobsShareAnAccountHoweverManyShardsTheyKeepBusy(t *testing.T) {
	flushes := func(job []*busy) (n int) {
		for _, s := range job {
			n += s.flushes
		}
		return n
	}
	small, large := jobOf(1, 1), jobOf(2, 64)
	if play(newRule(), slices.Concat(large, small), time.Minute); flushes(small) < 1400 {
		t.Errorf("a job that asks for 1500 flushes gets %d, and one of 64 shards %d", flushes(small), flushes(large))
	}
	medium, large := jobOf(1, 8), jobOf(2, 32)
	paid := play(newRule(), slices.Concat(large, medium), time.Minute)
	if m, l := flushes(medium), flushes(large); 5*m < 4*l || 5*l < 4*m || paid[Follower] > 66*time.Second {
		t.Errorf("a job of 8 shards gets %d flushes, and one of 32 shards %d, for %v", m, l, paid[Follower])
	}
}

// smallJobs returns one busy shard of each of some jobs.
func smallJobs(n int, b Batch) (shards []*busy) {
	for id := range n {
		b.Job = income.Job{byte(id)}
		shards = append(shards, times(1, b)...)
	}
	return shards
}

func TestSmallJobsWaitForEachOtherOnlyBesideOtherRegionsOrIfNobodyWaits(t *testing.T) {
	const jobs, d = 100, time.Minute
	for _, c := range []struct {
		batch Batch
		want  time.Duration // between two flushes, on average
	}{
		{Batch{Watched: true}, 40 * ms},
		{Batch{Followed: true}, 40 * ms},
		{Batch{Watched: true, Replicated: true}, jobs * price(1) / 2},
		{Batch{Followed: true, Replicated: true}, jobs * price(1)},
		{Batch{Replicated: true}, 2 * jobs * price(1)},
		{Batch{}, 4 * jobs * price(1)},
	} {
		c.batch.Ranges = 1
		shards, flushes := smallJobs(jobs, c.batch), 0
		play(newRule(), shards, d)
		for _, s := range shards {
			flushes += s.flushes
		}
		if got := d * jobs / time.Duration(flushes); (got - c.want).Abs() > c.want/10 {
			t.Errorf("jobs with %+v are flushed every %v, want %v", c.batch, got, c.want)
		}
	}
}

func TestOnlyAShortageOfCPUSlowsTheFlushesOfAWideJob(t *testing.T) {
	wide := Batch{Ranges: 21, Followed: true}
	for name, c := range map[string]struct {
		batch       Batch
		shards      int
		late        time.Duration
		least, most float64 // of the flushes that it gets if timers are on time
	}{
		"spare CPU":               {wide, 16, ms, 1, 1},
		"a shortage":              {wide, 16, time.Second, 0.15, 0.2},
		"a job within its budget": {Batch{Ranges: 4, Followed: true}, 2, 3 * ms, 1, 1},
	} {
		flushes := func(late time.Duration) (n float64) {
			r, shards := newRule(), times(c.shards, c.batch)
			for range 100 {
				r.Pacer.Observe(late)
			}
			play(r, shards, time.Minute)
			for _, s := range shards {
				n += float64(s.flushes)
			}
			return n
		}
		if share := flushes(c.late) / flushes(0); share < c.least || share > c.most {
			t.Errorf("%s: %.2f of the flushes, want %v to %v", name, share, c.least, c.most)
		}
	}
}
