package emission

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func newFlatFiles(t *testing.T, body string) *onceTopic {
	o := &onceTopic{deliveryBench: newBenchOfSink(t, body, "files: {target: lake, form: append, columns: {n: bigint}}")}
	o.sinks = o
	o.elect()
	return o
}

// takeOver has the region succeed an owner that can't be asked, and that has left no cursor.
func (o *onceTopic) takeOver() {
	self := o.State().Ownership().Record.Self
	theirs := o.State().Epoch().Next(self + 1)
	o.change(election.Command{Kind: election.Promise, Epoch: theirs})
	o.own(theirs.Next(self))
	o.elect()
}

// read takes a part of one endless history.
func (o *onceTopic) read(from, to int) {
	for i := from; i < to; i++ {
		random := rand.New(rand.NewPCG(uint64(i), 1))
		o.put([]crdt.RegionID{"a", "b"}[i%2], int64(100+7*i), random.IntN(2), i/8+random.IntN(2), i+1)
	}
}

func (o *onceTopic) mustWork() {
	o.t.Helper()
	if err := o.work(); err != nil {
		o.t.Fatal(err)
	}
}

func TestANewOwnerAppendsEachRowOnceWhetherItIsBehindOrAhead(t *testing.T) {
	for name, body := range appendOnlyJobs {
		t.Run(name, func(t *testing.T) {
			lost := newFlatFiles(t, body)
			lost.read(0, 30)
			lost.mustWork()
			for _, has := range []int{0, 15, 45} {
				next := newFlatFiles(t, body)
				next.earlier = lost.committed
				next.read(0, has)
				next.takeOver()
				for i := has; i < 60; i += 5 {
					next.mustWork()
					next.elect()
					next.read(i, i+5)
				}
				next.mustWork()
				got := map[string]int64{}
				for _, row := range append(next.committed, next.earlier...) {
					if row.Change != rows.Added || row.Hidden {
						continue
					}
					if _, twice := got[rowName(&row)]; twice {
						t.Errorf("from %d records on, %s is appended twice", has, rowName(&row))
					}
					got[rowName(&row)] = row.Values[0].Int()
				}
				if _, final := next.query(); len(final) == 0 || !maps.Equal(got, final) {
					t.Errorf("from %d records on, the files get\n%v, want\n%v", has, got, final)
				}
			}
		})
	}
}

func TestFlatFilesHaveOneWriterWhoseOutboxCannotOverflow(t *testing.T) {
	g := newFlatFiles(t, appendOnlyJobs["a select"]).generation()
	if g.EveryRegion() || !outbox.HasMarks(g.Spec, g.Outbox.Outlet, g.Delivery) {
		t.Errorf("every region writes them (%t), or they have no marks", g.EveryRegion())
	}
}
