package region

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// wipe has a node that is down lose its data folder.
func (c *cluster) wipe(i int) {
	c.t.Helper()
	if err := os.RemoveAll(filepath.Join(c.dir, c.config.Nodes[i].ID)); err != nil {
		c.t.Fatal(err)
	}
}

// ready asks a node's page whether it is ready.
func (c *cluster) ready(i int) error {
	res, err := http.Get("http://" + c.config.Nodes[i].HTTP + "/readyz")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return errors.New(res.Status)
	}
	return nil
}

// A node comes back under its name with an empty folder. It gets its votes back, and is ready no sooner.
func TestANodeThatLostItsDiskIsReadyOnlyOnceItVotesAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 4)
	c.carried(0, 3)
	c.stop(1)
	c.wipe(1)
	c.start(1, Listeners{})
	until(t, "be ready", func(context.Context) error { return c.ready(1) })
	for id := range 4 {
		if r := c.nodes[1].node.local.Get(keyspace.ShardID(id)); r == nil || !r.Votes("n1") || r.AwaitsAdmission() {
			t.Errorf("ready without a vote on shard %d", id)
		}
	}
}

// Two nodes of three lose their disks, and the third one is late. They found no region beside the one that it has.
func TestNobodyFoundsBesideALateNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.apply(0, toyJob)
	c.carried(0, 3)
	for i := range 3 {
		c.stop(i)
	}
	c.wipe(0)
	c.wipe(1)
	c.start(0, Listeners{})
	c.start(1, Listeners{})
	until(t, "hear each other", func(context.Context) error {
		for i := range 2 {
			if why := c.nodes[i].node.admission.Waiting(); !strings.HasSuffix(why, ": n2") {
				return fmt.Errorf("n%d says %q", i, why)
			}
		}
		return nil
	})
	c.start(2, Listeners{})
	until(t, "hear of the region", func(context.Context) error {
		if c.nodes[0].node.admission.Waiting() != "" || c.nodes[1].node.admission.Waiting() != "" {
			return errors.New("they wait")
		}
		return nil
	})
	for i := range 2 {
		if r := c.nodes[i].node.local.Get(0); !r.AwaitsAdmission() || r.Leader().ID != "" {
			t.Errorf("n%d takes part in a region that was founded anew", i)
		}
	}
	if jobs := c.nodes[2].node.local.Get(0).State().Catalog().Jobs(); len(jobs) != 1 {
		t.Errorf("n2 has %d jobs left", len(jobs))
	}
	if why := c.nodes[0].node.notReady(); !strings.Contains(why, "shard 0") {
		t.Errorf("not ready: %s", why)
	}
}

// as returns the configuration of one of the nodes.
func (c *cluster) as(i int) config.Config {
	o := c.config
	o.Node, o.Data = o.Nodes[i].ID, filepath.Join(c.dir, o.Nodes[i].ID)
	return o.Defaults()
}

// A node comes back with an empty folder, and is stopped before the region has counted that: the number that the region has is of the folder
// that is gone.
func TestANewFolderRestartedEarlyIsNotTakenForAnOldCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	o := c.as(1)
	until(t, "count n1's start", func(context.Context) error {
		if had, _, err := datadir.ReadStarts(o.Data); err != nil || had == 0 {
			return fmt.Errorf("its folder says %d, %v", had, err)
		}
		return nil
	})
	c.stop(1)
	c.wipe(1)
	lock, err := datadir.Open(o)
	if err == nil {
		err = errors.Join(datadir.MarkBegun(o.Data, 0), lock.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	until(t, "hear the region's number", func(ctx context.Context) error {
		for _, x := range c.config.Nodes {
			if said, _ := reassignment.AskStartCount(ctx, c.conns, o.Deployment, "n1", router.Node{ID: x.ID, GRPC: x.GRPC}); said > 0 {
				return nil
			}
		}
		return errors.New("no leader says it")
	})
	_, err = admission.Open(t.Context(), admission.Options{Config: o, Conns: c.conns, Logger: testLogger()})
	if kept := c.oldCopies(1); err != nil || len(kept) > 0 {
		t.Errorf("it is taken for an old copy: %v, %v", kept, err)
	}
}

// emptyNode responds as a node without data.
type emptyNode struct {
	regionv1.UnimplementedShardServiceServer
}

func (emptyNode) Placement(context.Context, *regionv1.PlacementRequest) (*regionv1.PlacementResponse, error) {
	return &regionv1.PlacementResponse{}, nil
}

// wipedPair returns a region of two nodes that are down and empty. Each shard has one voter.
func wipedPair(t *testing.T) *cluster {
	c := newCluster(t, 2, 4)
	c.allReady()
	for i := range 2 {
		c.stop(i)
		c.wipe(i)
	}
	return c
}

func (c *cluster) allReady() {
	c.t.Helper()
	for i := range c.nodes {
		until(c.t, "be ready", func(context.Context) error { return c.ready(i) })
	}
}

// foundAhead starts n0, which hears that n1 is empty, and founds its own shards.
func (c *cluster) foundAhead() {
	c.t.Helper()
	var l net.Listener
	until(c.t, "listen in n1's place", func(context.Context) (err error) {
		l, err = net.Listen("tcp", c.config.Nodes[1].GRPC)
		return err
	})
	server := grpc.NewServer()
	regionv1.RegisterShardServiceServer(server, emptyNode{})
	go func() { _ = server.Serve(l) }()
	defer server.Stop()
	c.start(0, Listeners{})
	until(c.t, "found its shards", func(context.Context) error {
		if !c.nodes[0].node.admission.HasData() {
			return errors.New("n0 holds nothing")
		}
		return nil
	})
}

// A node is killed while it founds the region, and the others continue. It founds the rest when it is back: nobody else has a vote there.
func TestANodeKilledWhileFoundingFoundsTheRestOnRestart(t *testing.T) {
	t.Parallel()
	c := wipedPair(t)
	c.foundAhead()
	o := c.as(1)
	lock, err := datadir.Open(o)
	if err == nil {
		err = errors.Join(datadir.MarkFounding(o.Data), lock.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.start(1, Listeners{})
	c.allReady()
}

// The same holds for a node that had only responded, and whose restart has ended the operator's permission.
func TestANodeKilledBeforeFoundingFoundsItsShareOnRestart(t *testing.T) {
	t.Parallel()
	c := wipedPair(t)
	c.start(1, Listeners{})
	until(t, "hear that n0 holds nothing", func(ctx context.Context) error {
		_, err := reassignment.ReportEmpty(ctx, c.conns, c.config.Deployment, "n0", router.Node{ID: "n1", GRPC: c.config.Nodes[1].GRPC}, nil)
		return err
	})
	c.stop(1)
	c.foundAhead()
	c.adjust = joinAuto
	c.start(1, Listeners{})
	c.allReady()
}

// A replica that is opened while the node runs takes part like those from its start.
func TestAReplicaOpenedWhileTheNodeRunsTakesPartLikeTheOthers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	until(t, "be ready", func(context.Context) error { return c.ready(1) })
	n := c.nodes[1].node
	if err := n.replicas.Drop(1); err != nil { // the placement table has the node open it again
		t.Fatal(err)
	}
	until(t, "have its vote again", func(context.Context) error {
		if r := n.local.Get(1); r == nil || r.AwaitsAdmission() || !r.Votes("n1") {
			return errors.New("not yet")
		}
		return nil
	})
}
