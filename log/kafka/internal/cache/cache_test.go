package cache

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/loan"
	"github.com/watershed-db/watershed/log"
)

// The tests run on a fake clock, which moves only while everything waits. So a reader that takes no time has waited for nobody.

const recordSize, memory = 1 << 10, 1 << 20

var errFenced, errForbidden = errors.New("fenced"), errors.New("forbidden")

// fakeCluster is a cluster of one broker. It overwrites the memory of a response that is freed.
type fakeCluster struct {
	mu      sync.Mutex
	logs    map[log.Partition][]string // the version of each record
	epoch   int32
	deposed bool // fetches of an earlier epoch get nothing, and no error
	refused log.Partition
	grown   clock.Signal
}

func record(version string, offset int64) log.Record {
	value := make([]byte, recordSize)
	copy(value, fmt.Sprint(version, offset))
	return log.Record{Offset: offset, Value: value}
}

func hashOf(r log.Record) crdt.Hash { return r.Hash(new(crdt.Hasher)) }

// write makes n records the log's, from an offset on.
func (f *fakeCluster) write(p log.Partition, version string, from, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.logs[p] = f.logs[p][:from]
	for range n {
		f.logs[p] = append(f.logs[p], version)
	}
	f.grown.Send()
}

func (f *fakeCluster) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	f.grown.Send()
}

func (f *fakeCluster) Locate(_ context.Context, pos log.Position) (Route, int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch l := f.logs[pos.Partition]; {
	case pos.Offset > int64(len(l)):
		return Route{}, 0, log.ErrTruncated
	case pos.Last != crdt.Hash{} && pos.Last != hashOf(record(l[pos.Offset-1], pos.Offset-1)):
		return Route{}, 0, log.ErrRewritten
	}
	return Route{Epoch: f.epoch}, pos.Offset, nil
}

func (f *fakeCluster) Routes(context.Context, string) (map[int32]Route, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	routes := map[int32]Route{}
	for p := range f.logs {
		routes[p.Index] = Route{Epoch: f.epoch}
	}
	return routes, nil
}

func (f *fakeCluster) Refuses(err error) bool { return errors.Is(err, errForbidden) }

func (f *fakeCluster) Line(int32, int) Line {
	return func(ctx context.Context, r Request) (Response, error) {
		ctx, cancel := context.WithTimeout(ctx, r.Wait)
		defer cancel()
		for {
			grown := f.grown.Next()
			if out, news := f.answer(r); news || clock.Await(ctx, grown) != nil {
				return out, nil
			}
		}
	}
}

func (f *fakeCluster) answer(r Request) (out Response, news bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []log.Record
	for i, ask := range r.Asks {
		l := f.logs[ask.Partition]
		a := Answer{Ask: i, End: int64(len(l)), Next: ask.Offset}
		switch {
		case ask.Partition == f.refused:
			a.Err = errForbidden
		case ask.Epoch != f.epoch && f.deposed:
			a.End = ask.Offset
		case ask.Epoch != f.epoch:
			a.Err, a.Moved = errFenced, true
		}
		var records []log.Record
		for ; a.Err == nil && a.Next < a.End && a.Plain < ask.Bytes && out.Size < r.Bytes; a.Next++ {
			records = append(records, record(l[a.Next], a.Next))
			a.Stored, a.Plain, out.Size = a.Stored+recordSize, a.Plain+recordSize, out.Size+recordSize
		}
		a.Parts, all = []Part{{Records: records, Next: a.Next}}, append(all, records...)
		out.Answers, news = append(out.Answers, a), news || a.Err != nil || len(records) > 0
	}
	out.Free = func() {
		for _, r := range all {
			clear(r.Value)
		}
	}
	return out, news
}

type world struct {
	*testing.T
	*fakeCluster
	cache *Cache
}

var p0, p1 = log.Partition{Topic: "t"}, log.Partition{Topic: "t", Index: 1}

func inWorld(t *testing.T, test func(world)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCluster{logs: map[log.Partition][]string{p0: nil, p1: nil}}
		c := New(f, Config{Memory: memory, Lanes: 2, Turn: time.Second, MissingAfter: time.Second, RoutesEvery: 30 * time.Second, Logger: hclog.NewNullLogger()})
		defer c.Close()
		test(world{t, f, c})
	})
}

// pass moves the fake clock on.
func (w world) pass(d time.Duration) { clock.Sleep(w.Context(), d) }

// job is a reader that knows what it should get.
type job struct {
	*Reader
	w       world
	ctx     context.Context
	version string
	next    map[log.Partition]int64
	last    []log.Batch
}

func (w world) job(version string, from int64, partitions ...log.Partition) *job {
	w.Helper()
	j := &job{Reader: w.cache.Open(hclog.NewNullLogger()), w: w, ctx: w.Context(), version: version, next: map[log.Partition]int64{}}
	for _, p := range partitions {
		pos := log.Position{Partition: p, Offset: from}
		if from > 0 {
			pos.Last = hashOf(record(version, from-1))
		}
		if err := j.Assign(w.Context(), pos)[0]; err != nil {
			w.Fatal(err)
		}
		j.next[p] = from
	}
	return j
}

// read polls n records, in polls of a limit, or until a partition stops.
func (j *job) read(n, limit int) (err error) {
	ctx, cancel := context.WithTimeout(j.ctx, 10*time.Minute)
	defer cancel()
	for n > 0 {
		j.last, err = j.Poll(ctx, min(n, limit))
		if err != nil {
			return err
		}
		for _, b := range j.last {
			if b.Err != nil {
				return b.Err
			}
			if len(b.Records) > 0 && b.Records[0].Offset != j.next[b.Partition] {
				return fmt.Errorf("%s: offset %d came in place of %d", b.Partition, b.Records[0].Offset, j.next[b.Partition])
			}
			n, j.next[b.Partition] = n-len(b.Records), j.next[b.Partition]+int64(len(b.Records))
			if b.Next != j.next[b.Partition] {
				return fmt.Errorf("%s: read up to %d, but next is %d", b.Partition, j.next[b.Partition], b.Next)
			}
		}
		if err := j.intact(); err != nil {
			return err
		}
	}
	return nil
}

// intact checks the records of the last poll.
func (j *job) intact() error {
	for _, b := range j.last {
		for _, r := range b.Records {
			if want := fmt.Sprint(j.version, r.Offset, "\x00"); string(r.Value[:len(want)]) != want {
				return fmt.Errorf("%s: record %d is %.10q", b.Partition, r.Offset, r.Value)
			}
		}
	}
	return nil
}

// takes reads n records, and returns how long that took.
func (j *job) takes(n int) time.Duration {
	j.w.Helper()
	began := time.Now()
	if err := j.read(n, 1024); err != nil {
		j.w.Fatal(err)
	}
	return time.Since(began)
}

func TestJobsThatReachTheEndFetchOnceFromThenOn(t *testing.T) {
	inWorld(t, func(w world) {
		w.write(p0, "a", 0, 3000)
		var jobs []*job
		for from := 0; from <= 3000; from += 300 {
			jobs = append(jobs, w.job("a", int64(from), p0))
		}
		for _, j := range jobs {
			j.takes(3000 - int(j.next[p0]))
		}
		var before int64
		for i := range 12 {
			if w.pass(time.Second); i == 2 {
				before = w.cache.Stats().Fetched
			}
			w.write(p0, "a", 3000+i, 1)
			for _, j := range jobs {
				j.takes(1)
				// Runs merge when a reader polls with nothing before it, as a worker does between records.
				idle, cancel := context.WithTimeout(j.ctx, time.Millisecond)
				_, _ = j.Poll(idle, 1)
				cancel()
			}
		}
		if got := w.cache.Stats().Fetched - before; got != 10*recordSize {
			w.Errorf("%d jobs have fetched %d bytes for 10 records", len(jobs), got)
		}
	})
}

func TestAJobThatBeginsLaterReadsWhatOthersHaveFetched(t *testing.T) {
	inWorld(t, func(w world) {
		w.write(p0, "a", 0, 300)
		first, second := w.job("a", 0, p0), w.job("a", 0, p0)
		first.takes(300)
		second.takes(300)
		w.job("a", 123, p0).takes(177)
		if got := w.cache.Stats().Fetched; got != 300*recordSize {
			w.Errorf("%d bytes were fetched for 300 records", got)
		}
	})
}

func TestReplaysDelayNoLiveJob(t *testing.T) {
	inWorld(t, func(w world) {
		const backlog = 20_000
		w.write(p0, "a", 0, backlog)
		live := w.job("a", backlog, p0)
		ctx, cancel := context.WithCancel(w.Context())
		var replays sync.WaitGroup
		defer replays.Wait()
		defer cancel()
		for i := range 12 { // more than the memory holds
			j := w.job("a", int64(1000*i), p0)
			j.ctx = ctx
			replays.Go(func() {
				for j.read(16, 1024) == nil && clock.Sleep(ctx, 300*time.Millisecond) {
				}
			})
		}
		w.pass(time.Second)
		for i, end := 0, backlog; i < 50; i++ {
			n := 1
			if i%10 == 5 {
				n = memory / recordSize // a burst of many fetches
			}
			w.write(p0, "a", end, n)
			if took := live.takes(n); took > 0 {
				w.Fatalf("%d records from %d on took %v", n, end, took)
			}
			end += n
			w.pass(130 * time.Millisecond)
		}
	})
}

func TestAPartitionThatHasCaughtUpDoesNotWaitForQuietOnes(t *testing.T) {
	inWorld(t, func(w world) {
		w.job("a", 0, p1)
		w.pass(time.Second)
		w.write(p0, "a", 0, 500)
		j := w.job("a", 0, p0)
		j.takes(500)
		w.write(p0, "a", 500, 1)
		if took := j.takes(1); took > shortWait {
			w.Errorf("the next record took %v", took)
		}
	})
}

func TestJobsThatHangHoldNobodyAndKeepTheirRecords(t *testing.T) {
	for _, long := range []bool{false, true} {
		inWorld(t, func(w world) {
			const backlog = 20_000
			w.write(p0, "a", 0, backlog)
			var hung []*job
			for i := range 15 {
				j := w.job("a", int64(1000*i), p0)
				if long {
					j.ctx = loan.Long(j.ctx)
				}
				j.takes(100)
				hung = append(hung, j)
			}
			if lent := w.cache.Stats().Lent; lent > memory/2 || long != (lent == 0) {
				w.Errorf("long %v: %d bytes are lent", long, lent)
			}
			if took := w.job("a", 0, p0).takes(backlog); took > 2*time.Second {
				w.Errorf("a backlog took %v", took)
			}
			for _, j := range hung {
				if err := j.intact(); err != nil {
					w.Error(err)
				}
			}
			for _, j := range hung {
				j.takes(300)
			}
		})
	}
}

func TestASlowReaderGetsToAllItsPartitions(t *testing.T) {
	inWorld(t, func(w world) {
		var all []log.Partition
		for i := range int32(8) {
			all = append(all, log.Partition{Topic: "t", Index: i})
			w.write(all[i], "a", 0, 5000)
		}
		j := w.job("a", 0, all...)
		for range 200 {
			if err := j.read(1, 1); err != nil {
				w.Fatal(err)
			}
			w.pass(100 * time.Millisecond)
		}
		for _, p := range all {
			if j.next[p] == 0 {
				w.Errorf("nothing of %s was read: %v", p, j.next)
			}
		}
	})
}

// The broker has lost records and taken others without a new epoch. Only the hashes tell the histories apart.
func TestAJobJoinsNoRunOfAnotherHistory(t *testing.T) {
	inWorld(t, func(w world) {
		w.write(p0, "a", 0, 50)
		w.job("a", 0, p0).takes(1)
		w.write(p0, "b", 10, 40)
		w.job("b", 20, p0).takes(30)
	})
}

func TestANewLeaderIsCheckedBeforeItIsRead(t *testing.T) {
	for _, deposed := range []bool{false, true} {
		inWorld(t, func(w world) {
			w.write(p0, "a", 0, 20)
			w.write(p1, "a", 0, 20)
			cut, alsoCut, kept := w.job("a", 0, p0), w.job("a", 0, p0), w.job("a", 0, p1)
			for _, j := range []*job{cut, alsoCut, kept} {
				j.takes(20)
			}
			w.change(func() { w.epoch, w.deposed = 1, deposed })
			w.write(p0, "b", 10, 20)
			w.write(p1, "a", 20, 10)
			for _, j := range []*job{cut, alsoCut} {
				if err := j.read(1, 1); !errors.Is(err, log.ErrDoubtful) {
					w.Errorf("a log that was rewritten: %v", err)
				}
			}
			kept.takes(10)
		})
	}
}

func TestARefusalStopsItsPartitionAlone(t *testing.T) {
	inWorld(t, func(w world) {
		j := w.job("a", 0, p0, p1)
		w.change(func() { w.refused = p1 })
		if err := j.read(1, 1); !errors.Is(err, errForbidden) {
			w.Errorf("got %v", err)
		}
		w.write(p0, "a", 0, 5)
		j.takes(5)
	})
}

// Jobs of many speeds begin anywhere, while logs grow and leaders change.
func TestEveryJobGetsEveryRecordOnceWithinTheMemory(t *testing.T) {
	for seed := range uint64(5) {
		inWorld(t, func(w world) {
			const first, end = 1500, 2500
			w.write(p0, "a", 0, first)
			w.write(p1, "a", 0, first)
			var all sync.WaitGroup
			for i := range uint64(12) {
				rng := rand.New(rand.NewPCG(seed, i))
				from := rng.IntN(first)
				j, pause := w.job("a", int64(from), p0, p1), 1+rng.IntN(1500)
				all.Go(func() {
					defer j.Close()
					for left := 2 * (end - from); left > 0; w.pass(time.Duration(rng.IntN(pause)) * time.Millisecond) {
						n := min(left, 1+rng.IntN(400))
						if err := errors.Join(j.intact(), j.read(n, 1+rng.IntN(500))); err != nil {
							w.Errorf("seed %d: %v", seed, err)
							return
						}
						if left -= n; w.cache.Stats().Used > memory+2*smallFetch {
							w.Errorf("seed %d: %d bytes are used", seed, w.cache.Stats().Used)
						}
					}
				})
			}
			for at := first; at < end; at += 20 {
				w.pass(200 * time.Millisecond)
				w.write(p0, "a", at, 20)
				w.write(p1, "a", at, 20)
				if at%300 == 0 {
					w.change(func() { w.epoch++ })
				}
			}
			all.Wait()
			w.pass(time.Second)
			if s := w.cache.Stats(); s.Used != 0 || s.Lent != 0 || len(w.cache.partitions) > 0 || w.cache.unsettled != 0 {
				w.Errorf("seed %d: without readers: %+v, %d partitions, %d unsettled", seed, s, len(w.cache.partitions), w.cache.unsettled)
			}
		})
	}
}
