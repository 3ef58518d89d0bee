package region

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/flush"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// fakeWorker is a router.Worker.
type fakeWorker func(flush.Demand) flush.Offsets

func (w fakeWorker) Demand(_ context.Context, d flush.Demand) flush.Offsets { return w(d) }

// A read waits for the flush that any node's worker promises, and answers without it if it does not come. On a busy machine a
// worker's answer may be too late, so the test reads until one was in time.
func TestAReadWaitsForWhatWorkersHold(t *testing.T) {
	c := newCluster(t, 3, 1)
	f := c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0)
	f.send(0, 1000, "a")
	waited := func(came bool) (all string) {
		for i := range c.nodes {
			all += c.metric(i, fmt.Sprintf(`watershed_read_flushes_total{came="%t"}`, came)) + " "
		}
		return all
	}
	for _, n := range c.nodes {
		for came, offset := range map[bool]int64{true: f.next.Offset, false: f.next.Offset + 1} {
			before := waited(came)
			n.node.env.Router.SetWorker(fakeWorker(func(flush.Demand) flush.Offsets { return flush.Offsets{f.source: offset} }))
			until(t, "a read has waited", func(context.Context) error {
				rows, _, err := c.scan(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE))
				if err == nil && len(rows) != 1 {
					t.Errorf("rows: %q", rows)
				}
				if err == nil && waited(came) == before {
					err = errors.New("none has")
				}
				return err
			})
		}
		n.node.env.Router.SetWorker(fakeWorker(func(flush.Demand) flush.Offsets { return nil }))
	}
}

// Reads go on while the workers of other nodes never answer.
func TestAWorkerThatHangsHoldsUpNoRead(t *testing.T) {
	c := newCluster(t, 3, 1)
	c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 1000, "a")
	asked := make(chan struct{}, 100)
	for _, n := range c.nodes {
		r := n.node.env.Router
		r.SetWorker(fakeWorker(func(flush.Demand) flush.Offsets {
			if !r.Replica(0).IsLeader() {
				asked <- struct{}{}
				<-t.Context().Done()
			}
			return nil
		}))
	}
	until(t, "a read succeeds after both were asked", func(context.Context) error {
		n := len(asked)
		_, _, err := c.scan(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE))
		if err == nil && n < 2 {
			err = fmt.Errorf("%d were asked", n)
		}
		return err
	})
}

// hear notes the demands that each node's worker gets, until the test ends. heard reports whether they all had one that fits.
func (c *cluster) hear() (heard func(fits func(flush.Demand) bool) bool) {
	var mu sync.Mutex
	got := make([][]flush.Demand, len(c.nodes))
	for i, n := range c.nodes {
		n.node.env.Router.SetWorker(fakeWorker(func(d flush.Demand) flush.Offsets {
			mu.Lock()
			defer mu.Unlock()
			got[i] = append(got[i], d)
			return nil
		}))
	}
	return func(fits func(flush.Demand) bool) bool {
		mu.Lock()
		defer mu.Unlock()
		return !slices.ContainsFunc(got, func(list []flush.Demand) bool { return !slices.ContainsFunc(list, fits) })
	}
}

// All nodes learn which job has a watcher or local reads. A linearizable read is no watch.
func TestAllNodesLearnOfWatchersAndLocalReads(t *testing.T) {
	for _, watches := range []bool{false, true} {
		c := newCluster(t, 3, 1)
		id, heard := crdt.GenerationID(c.apply(0, toyJob).GetJob().GetGeneration()), c.hear()
		c.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE), nil)
		if heard(func(d flush.Demand) bool { return d.Watch }) {
			t.Error("a linearizable read is taken for a watch")
		}
		if watches {
			in := &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "toy"}}
			if _, err := watershedv1.NewStateServiceClient(c.conn(0)).Watch(t.Context(), in); err != nil {
				t.Fatal(err)
			}
		}
		until(t, "all nodes know", func(context.Context) error {
			if !watches {
				_, _, _ = c.scan(0, toyScan(watershedv1.Consistency_CONSISTENCY_LOCAL))
			}
			if !heard(func(d flush.Demand) bool { return d.Watch && d.Generation == id }) {
				return errors.New("some do not")
			}
			return nil
		})
	}
}

// A read that names a record that its shard does not have yet has every node's worker told of it, and returns when it is there.
func TestAReadHurriesWhatItWaitsFor(t *testing.T) {
	c := newCluster(t, 3, 1)
	f := c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0)
	source, want := f.source, f.next.Offset+1
	told := make(chan int, 1000)
	for i, n := range c.nodes {
		n.node.env.Router.SetWorker(fakeWorker(func(d flush.Demand) flush.Offsets {
			if d.Generation == f.id && d.Below[source] == want {
				told <- i
			}
			return nil
		}))
	}
	rows := make(chan int, 1)
	go func() {
		defer close(rows)
		for t.Context().Err() == nil { // it is refused after 5 s
			out, err := watershedv1.NewStateServiceClient(c.conn(0)).Get(t.Context(), &watershedv1.GetRequest{Selection: &watershedv1.Selection{
				Job: "toy", Key: []*watershedv1.KeyFilter{{Name: "k", Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: "a"}}}},
				Seen: []*watershedv1.SourcePoint{{Region: string(source.Region), Topic: source.Topic, Offset: want}},
			}})
			if err == nil {
				rows <- len(out.GetRows())
				return
			}
		}
	}()
	for all := map[int]bool{}; len(all) < len(c.nodes); {
		select {
		case i := <-told:
			all[i] = true
		case <-rows:
			t.Fatalf("the read returned without the record, when nodes %v had been told", all)
		}
	}
	f.send(0, 1000, "a")
	if n := <-rows; n != 1 {
		t.Errorf("%d rows", n)
	}
}

// Any read makes the workers of the other regions flush for it. They don't send that back.
func TestTheWorkersOfAnotherRegionLearnOfReads(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 2, 1, "a", "b")
	a, b := regions[0], regions[1]
	heardInA, heardInB := a.hear(), b.hear()
	for name, consistency := range map[string]watershedv1.Consistency{
		"local": watershedv1.Consistency_CONSISTENCY_LOCAL, "linearizable": watershedv1.Consistency_CONSISTENCY_LINEARIZABLE,
	} {
		id := crdt.GenerationID(a.apply(0, strings.Replace(toyJob, "name: toy", "name: "+name, 1)).GetJob().GetGeneration())
		remote := func(d flush.Demand) bool { return d.Generation == id && d.Follow && d.Remote }
		if heardInA(remote) {
			t.Errorf("job %s is followed before it is read", name)
		}
		in := toyScan(consistency)
		in.Selection.Job = name
		until(t, "all workers of the other region know", func(context.Context) error {
			_, _, err := b.scan(0, in)
			if !heardInA(remote) {
				return errors.Join(errors.New("some do not"), err)
			}
			return nil
		})
		if heardInB(remote) {
			t.Errorf("the reads of job %s have come back", name)
		}
	}
}
