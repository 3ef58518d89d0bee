package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

func newVisitors(tb testing.TB, window string) *oneJob {
	return newOneJob(tb, bytes.Replace(jobFile(window, "derive: {twice: 2 * ids}"), []byte("n: count()"), []byte("n: count()\n      ids: distinct(id)"), 1))
}

// visit adds the ids in [from, to) to a key. Each has 32 random characters.
func (s *oneJob) visit(region, key string, from, to int) {
	x, deltas := s.step(region, 0, map[string]int64{key: 1})
	cell := crdt.NewCell(s.State().Generation(s.id).Plan.First().Schema())
	for i := from; i < to; i++ {
		id := rand.NewPCG(uint64(i), 1)
		cell.Touch(1)
		cell.Add(0, crdt.Null(), crdt.Order{})
		cell.Add(1, crdt.Text(fmt.Sprintf("%016x%016x", id.Uint64(), id.Uint64())), crdt.Order{})
	}
	deltas[0].Cell = cell.AppendTo(nil)
	s.must(&Advance{crdt.Advance{Generation: s.id, Origin: x.Source.Region, Ranges: []crdt.Range{x}, Deltas: deltas}})
}

// write makes the store write what it holds in memory.
func (s *oneJob) write() {
	if _, _, err := s.o.Store.Checkpoint(fmt.Sprint("/checkpoint-", s.State().Index)); err != nil {
		s.tb.Fatal(err)
	}
}

// visitors lists the rows of some keys, or of all, and counts the slots that have parts.
func (s *oneJob) visitors(keys ...[]byte) (list []string, parted int) {
	snap := s.snapshot()
	defer snap.Close()
	g, each := snap.Generation(s.id), func(r *rows.Row) error {
		list = append(list, fmt.Sprint(keyName(r.Key), " ", r.Revision, r.Values[0].Int(), r.Values[1].Int(), r.Values[2].Int()))
		return nil
	}
	var err error
	if keys == nil {
		err = snap.Rows(g.First(), rows.Everything(), each)
	} else {
		err = snap.RowsOfKeys(g.First(), keys, rows.Everything(), each)
	}
	for _, origin := range g.Origins() {
		if err == nil {
			err = snap.Walk(g.Current(origin), crdt.MinTime, crdt.MaxTime, func(it *keyspace.Iter) bool {
				if _, parts := it.CellInParts(); parts != nil {
					parted++
				}
				return true
			})
		}
	}
	if err != nil {
		s.tb.Fatal(err)
	}
	return list, parted
}

func TestLargeSetsCountAlikeInParts(t *testing.T) {
	long.Test(t, "it needs much data")
	want := []string{"large 80300 80300 60200 120400", "small 10 10 10 20"}
	for _, c := range []struct {
		window string
		parted int
	}{
		{"{tumbling: 1s}", 2}, {"{global: true, every: 1s}", 2},
		{"{global: true, count: 5}", 0}, {"{session: 1s}", 0},
	} {
		s := newVisitors(t, c.window)
		s.visit("a", "large", 0, 40_000)
		s.visit("b", "large", 20_000, 60_000)
		s.visit("b", "small", 0, 10)
		s.write()
		s.visit("a", "large", 59_900, 60_200) // these stay in memory
		check := func(how string) {
			all, parted := s.visitors()
			one, _ := s.visitors(keyOf("large"))
			if !slices.Equal(all, want) || !slices.Equal(one, want[:1]) || parted != c.parted {
				t.Errorf("%+v, %s: %q and %q, from %d slots with parts", c, how, all, one, parted)
			}
		}
		check("with totals")
		s.totals.Close() // as if memory had no room for them
		check("without totals")
	}
}

// BenchmarkRowOfALargeSet makes the row of a distinct that came in batches of 50,000 ids. It should cost by their number.
func BenchmarkRowOfALargeSet(b *testing.B) {
	for _, ids := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("ids=", ids), func(b *testing.B) {
			s := newVisitors(b, "{global: true}")
			for from := 0; from < ids; from += 50_000 {
				s.visit("a", "k", from, from+50_000)
				s.write()
			}
			for b.Loop() {
				s.visitors()
			}
		})
	}
}
