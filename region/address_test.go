package region

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
)

// misdirect makes the Raft and gRPC addresses of a node that does not listen on them lead to other ones. The function that it returns
// frees the addresses, and leaves open connections as they are.
func (c *cluster) misdirect(i int, raft, grpc string) (free func()) {
	var names []net.Listener
	var accepting sync.WaitGroup
	for from, to := range map[string]string{c.config.Nodes[i].Raft: raft, c.config.Nodes[i].GRPC: grpc} {
		l := listen(c.t, from)
		names = append(names, l)
		accepting.Go(func() {
			for near, err := l.Accept(); err == nil; near, err = l.Accept() {
				go forwardConn(near, to)
			}
		})
	}
	free = func() {
		for _, l := range names {
			l.Close()
		}
		accepting.Wait()
	}
	c.t.Cleanup(free)
	return free
}

func forwardConn(near net.Conn, to string) {
	defer near.Close()
	far, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	go func() {
		defer far.Close()
		io.Copy(far, near)
	}()
	io.Copy(near, far)
}

// refusals returns a node's sum of the series of a counter that have a label's value.
func (c *cluster) refusals(i int, name, label string) (total float64) {
	one := *c
	one.nodes = c.nodes[i : i+1]
	total, _ = sum(c.t, []*cluster{&one}, name, label)
	return total
}

// Two nodes of three are replaced with empty disks, and the third one's name leads to one of them. All three would seem empty.
func TestEmptyNodesFoundNoRegionThroughAStaleName(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.apply(0, toyJob)
	c.carried(0, 3)
	for i := range 3 {
		c.stop(i)
	}
	c.wipe(0)
	c.wipe(1)
	free := c.misdirect(2, c.config.Nodes[0].Raft, c.config.Nodes[0].GRPC)
	c.start(0, Listeners{})
	c.start(1, Listeners{})
	until(t, "refuse the calls for n2", func(context.Context) error {
		for i := range 2 {
			switch why := c.nodes[i].node.admission.Waiting(); {
			case why == "":
				t.Fatalf("n%d has founded a second region", i)
			case !strings.HasSuffix(why, ": n2"):
				return errors.New(why)
			}
		}
		if n := c.refusals(0, "watershed_refused_total", "reason=a call for another node"); n < 6 {
			return fmt.Errorf("%v refusals", n)
		}
		return nil
	})
	free()
	c.start(2, Listeners{})
	until(t, "hear of the region", func(context.Context) error {
		if c.nodes[0].node.admission.Waiting() != "" || c.nodes[1].node.admission.Waiting() != "" {
			return errors.New("they wait")
		}
		return nil
	})
	for i := range 2 {
		if !c.nodes[i].node.local.Get(0).AwaitsAdmission() {
			t.Errorf("n%d takes part in a region that was founded anew", i)
		}
	}
}

// A node is replaced under its name, with an empty disk, while that name leads to another node.
func TestAReplacedNodeBehindAStaleNameLosesNoWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	c.table(0, "name: drivers\ntype: owned\ndurability: quorum\n")
	c.carried(0, 3)
	drivers := scribe{c, "drivers"}
	write := func(key string) { drivers.write(0, drivers.prepare(0, key, put(key))) }
	write("before")
	c.stop(1)
	c.wipe(1)
	free := c.misdirect(1, c.config.Nodes[2].Raft, c.config.Nodes[2].GRPC)
	write("meanwhile")
	until(t, "refuse connections for n1", func(context.Context) error {
		if c.refusals(2, "watershed_raft_refused_total", "reason=the address leads to another node") == 0 {
			return errors.New("none")
		}
		return nil
	})
	free()
	c.start(1, Listeners{})
	until(t, "be ready", func(context.Context) error { return c.ready(1) })
	write("after")
	c.stop(0)
	for _, key := range []string{"before", "meanwhile", "after"} {
		if got := drivers.get(1, key); got != key {
			t.Errorf("%s is %s", key, got)
		}
	}
}

// A region's address leads to a third region, whose answers must not count for it.
func TestARegionRefusesTheCallsForAnotherOne(t *testing.T) {
	t.Parallel()
	all := newClusters(t, 1, 1, "a", "b", "c")
	a, b, c := all[0], all[1], all[2]
	a.apply(0, toyJob)
	b.stop(0)
	free := b.misdirect(0, c.config.Nodes[0].Raft, c.config.Nodes[0].GRPC)
	reachesB := func(want bool) func(context.Context) error {
		return func(context.Context) error {
			for _, lag := range a.nodes[0].node.peers.Lag(0) {
				if lag.GetRegion() == "b" && lag.GetReachable() == want {
					return nil
				}
			}
			return errors.New("not yet")
		}
	}
	until(t, "miss b", reachesB(false))
	if c.refusals(0, "watershed_refused_total", "reason=a call for another region") == 0 {
		t.Error("c has counted no refusal")
	}
	free()
	b.start(0, Listeners{})
	until(t, "reach b", reachesB(true))
}
