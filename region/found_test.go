package region

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/admission"
)

func joinAuto(o *Options) { o.Config.Join = config.JoinAuto }

// An operator's command may end after it has reached some nodes. They found nothing without the others, and the next command continues.
func TestNobodyFoundsUnasked(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 3, 1, joinAuto, "a")[0]
	for i := range 2 {
		c.nodes[i].node.admission.AwaitsOperator(true)
	}
	until(t, "the two to hear each other", func(context.Context) error {
		for i := range 2 {
			why := c.nodes[i].node.admission.Waiting()
			if why == "" {
				t.Fatalf("n%d has founded the region", i)
			}
			if !strings.HasSuffix(why, ": n2") {
				return fmt.Errorf("n%d says %q", i, why)
			}
		}
		return nil
	})
	if why := c.nodes[2].node.notReady(); !strings.Contains(why, "run `watershed region found`") {
		t.Fatalf("the third one says %q", why)
	}
	c.found(0)
	c.carried(0, 3)
}

func (c *cluster) found(i int) {
	c.t.Helper()
	until(c.t, "found the region", func(ctx context.Context) error {
		_, err := c.nodes[i].node.admission.Found(ctx, nil)
		return err
	})
}

func TestARegionIsNotFoundedAgain(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 1, joinAuto, "a", "b")
	a, b := regions[0], regions[1]
	a.found(0)
	b.found(0)
	until(t, "a to know of b", func(context.Context) error {
		if !a.nodes[0].node.reassigner.Met("b", 2) {
			return errors.New("it does not")
		}
		return nil
	})
	if a.nodes[0].node.reassigner.Met("b", 3) {
		t.Error("b can't begin under its next number")
	}
	b.start(0, b.lose())
	until(t, "a refusal", func(ctx context.Context) error {
		_, err := b.nodes[0].node.admission.Found(ctx, nil)
		if err == nil {
			t.Fatal("b is founded again")
		}
		if strings.Contains(err.Error(), "has existed before as member 2, says region a") {
			return nil
		}
		return err
	})
}

// A node's file is copied to another machine, and started there with an empty folder.
func TestACopyTakesNoVote(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.carried(0, 3)
	ports := listeners(t)
	other := &cluster{t: t, dir: t.TempDir(), config: c.config, logs: c.logs, nodes: make([]*running, 3)}
	other.config.Nodes = slices.Clone(c.config.Nodes)
	other.config.Nodes[1] = config.Node{ID: "n1", Raft: ports.Raft.Addr().String(), GRPC: ports.GRPC.Addr().String(), HTTP: ports.HTTP.Addr().String()}
	other.start(1, ports)
	defer other.stop(1)
	double := other.nodes[1].node
	until(t, "the copy to see the node", func(ctx context.Context) error {
		if err := double.admission.Admit(ctx, double.local.Get(0)); !errors.Is(err, admission.ErrDuplicate) {
			return fmt.Errorf("it says %v", err)
		}
		return nil
	})
	if !c.nodes[0].node.local.Get(0).Votes("n1") {
		t.Error("the node has lost its vote")
	}
}
