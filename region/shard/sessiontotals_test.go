package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// sessionsAfter lists the sessions that end after a time.
func (s *oneJob) sessionsAfter(snap *Snapshot, from int64) (list []string) {
	err := snap.Rows(snap.Generation(s.id).First(), rows.Span{From: from, To: crdt.MaxTime}, func(r *rows.Row) error {
		list = append(list, fmt.Sprint(keyName(r.Key), r.Start, r.End, r.Revision, r.Values))
		return nil
	})
	if err != nil {
		s.tb.Fatal(err)
	}
	return list
}

// Two replicas get the same commands, and only one has the cache. Its readers are up to a few commands behind.
func TestTotalsChangeNoSessionAndNoCommand(t *testing.T) {
	file := bytes.Replace(jobFile("{session: 10ms}", "allowed_lateness: 300ms", withSink), []byte("count()"), []byte("count()\n      d: distinct(v)"), 1)
	cached, plain := newOneJob(t, file), newOneJob(t, file)
	plain.totals.Close()
	var views [][2]*Snapshot
	closeOldest := func() {
		views[0][0].Close()
		views[0][1].Close()
		views = views[1:]
	}
	rng, batch := rand.New(rand.NewPCG(1, 2)), uint64(0)
	for now := int64(1000); now < 3000 && !t.Failed(); now += 1 + rng.Int64N(6) {
		events, fate := map[string]int64{"endless": now}, rng.IntN(40)
		if now%300 > 15 {
			events["pauses"] = now
		}
		late := map[string]int64{"endless": now - rng.Int64N(200), "pauses": now - rng.Int64N(200)}
		batch++
		for _, s := range []*oneJob{cached, plain} {
			// The sink is ahead of all events, so commands follow their sessions too.
			s.advance("a", now+50, events)
			switch {
			case fate == 0:
				s.install("b", now+50, late)
			case fate < 4:
				s.advance("b", now+50, late)
			default:
				s.advance("b", now+50, nil)
			}
			s.must(&outbox.Batch{Generation: s.id, N: batch, To: now + 50})
			s.must(&outbox.Done{Generation: s.id, N: batch, Index: s.AppliedIndex(), All: true})
			if fate == 4 {
				s.must(&Horizon{Generation: s.id, H: now - 500})
			}
		}
		if cached.State().Chain != plain.State().Chain {
			t.Errorf("at %d the replicas have diverged", now)
		}
		if views = append(views, [2]*Snapshot{cached.snapshot(), plain.snapshot()}); len(views) > 4 {
			closeOldest()
		}
		pair := views[rng.IntN(len(views))]
		if got, want := cached.sessionsAfter(pair[0], now-20), plain.sessionsAfter(pair[1], now-20); !slices.Equal(got, want) {
			t.Errorf("at %d: %q, want %q", now, got, want)
		}
	}
	for len(views) > 0 {
		closeOldest()
	}
	if with, without := cached.o.Store.Reads().Entries, plain.o.Store.Reads().Entries; 3*with > 2*without {
		t.Errorf("it reads %d entries with the cache, and %d without", with, without)
	}
}
