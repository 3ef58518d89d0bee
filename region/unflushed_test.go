package region

import (
	"context"
	"errors"
	"fmt"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/router"
)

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
			n.node.env.Router.SetWorker(fakeWorker{unflushed: func(context.Context, [][]byte) router.Wanted { return router.Wanted{f.source: offset} }})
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
		n.node.env.Router.SetWorker(fakeWorker{})
	}
}

// Reads go on while the workers of other nodes never answer.
func TestAWorkerThatHangsHoldsUpNoRead(t *testing.T) {
	c := newCluster(t, 3, 1)
	c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 1000, "a")
	asked := make(chan struct{}, 100)
	for _, n := range c.nodes {
		r := n.node.env.Router
		r.SetWorker(fakeWorker{unflushed: func(context.Context, [][]byte) router.Wanted {
			if !r.Replica(0).IsLeader() {
				asked <- struct{}{}
				<-t.Context().Done()
			}
			return nil
		}})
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

// All nodes learn of a watcher and of local reads, but not of linearizable ones.
func TestAllNodesLearnOfWatchersAndLocalReads(t *testing.T) {
	for _, watches := range []bool{false, true} {
		c := newCluster(t, 3, 1)
		c.apply(0, toyJob)
		c.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE), nil)
		if c.nodes[0].node.env.Router.Followed() {
			t.Error("the region is followed after a linearizable read")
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
			for i, n := range c.nodes {
				if !n.node.env.Router.Followed() {
					return fmt.Errorf("node %d does not", i)
				}
			}
			return nil
		})
	}
}
