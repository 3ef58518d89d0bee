package region

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// counted waits until the region has counted a node's starts up to a number at least, as all nodes that run know, and returns the count.
// A start counts twice if the answer is late.
func (c *cluster) counted(node string, to uint64) (had uint64) {
	c.t.Helper()
	until(c.t, "count the starts of "+node, func(context.Context) (err error) {
		had, _, err = datadir.ReadStarts(filepath.Join(c.dir, node))
		for _, r := range c.nodes {
			if r == nil {
				continue
			}
			if number, _ := r.node.admission.StartCount(node); err == nil && (number != had || had < to) {
				err = fmt.Errorf("%s has started %d times, its folder says %d", node, number, had)
			}
		}
		return err
	})
	return had
}

// copied keeps a copy of the folder of a node that is down, and returns what puts it back.
func (c *cluster) copied(i int) (restore func()) {
	c.t.Helper()
	dir, kept := filepath.Join(c.dir, c.config.Nodes[i].ID), filepath.Join(c.t.TempDir(), "copy")
	if err := os.CopyFS(kept, os.DirFS(dir)); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		c.wipe(i)
		if err := os.Rename(kept, dir); err != nil {
			c.t.Fatal(err)
		}
	}
}

// oldCopies lists what a node has put aside.
func (c *cluster) oldCopies(i int) []string {
	c.t.Helper()
	kept, err := filepath.Glob(filepath.Join(c.dir, c.config.Nodes[i].ID, datadir.AsidePrefix+"*"))
	if err != nil {
		c.t.Fatal(err)
	}
	return kept
}

// standing describes what decides whether a running node exchanges votes with n1.
func (c *cluster) standing(i int) string {
	n, id := c.nodes[i].node, c.config.Nodes[i].ID
	own, _, err := datadir.ReadStarts(filepath.Join(c.dir, id))
	count, known := n.admission.StartCount("n1")
	return fmt.Sprintf("%s: its folder's number %d (%v), found stale %t, its count for n1 %d (known %t), voters %v, %+v, refused connections %v",
		id, own, err, n.host.StaleDisk(), count, known, n.host.Group(0).Voters(), n.local.Get(0).Status(), n.host.Refused())
}

// startedAgain starts n1 once more, and returns what puts its folder back to how it was before that.
func (c *cluster) startedAgain() (putBack func()) {
	c.t.Helper()
	before := c.counted("n1", 1)
	c.stop(1)
	putBack = c.copied(1)
	c.start(1, Listeners{})
	c.counted("n1", before+1)
	return putBack
}

// A node's folder is put back from a copy that was made before its last start. That is put aside, and the node comes back as one that lost
// its disk.
func TestAnOldCopyOfAFolderIsPutAsideAndTheNodeRejoinsEmpty(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	c.carried(0, 3)
	putBack := c.startedAgain()
	c.stop(1)
	putBack()
	until(t, "hear the region's number", func(ctx context.Context) error {
		for _, x := range c.config.Nodes {
			if said, _ := reassignment.AskStartCount(ctx, c.conns, c.config.Deployment, "n1", router.Node{ID: x.ID, GRPC: x.GRPC}); said > 0 {
				return nil
			}
		}
		return errors.New("no leader says it")
	})
	// If no leader answers at the start, as during an election, the node finds it out later, ends, and is started again.
	for c.start(1, Listeners{}); len(c.oldCopies(1)) == 0; c.start(1, Listeners{}) {
		select {
		case err := <-c.nodes[1].done:
			if !errors.Is(err, admission.ErrStale) {
				t.Fatalf("the node has ended with %v", err)
			}
		case <-time.After(patience):
			t.Fatal("the node runs on an old copy")
		}
	}
	c.counted("n1", 3)
	until(t, "be ready", func(context.Context) error { return c.ready(1) })
	kept := c.oldCopies(1)
	if len(kept) != 1 {
		t.Fatalf("old copies: %v", kept)
	}
	if id, err := datadir.ReadIdentity(kept[0]); err != nil || id.Node != "n1" {
		t.Errorf("%s: %v, %v", kept[0], id, err)
	}
	if number, _, err := datadir.ReadStarts(kept[0]); err != nil || number != 1 {
		t.Errorf("%s has the number %d: %v", kept[0], number, err)
	}
}

// n0 and n1 have acknowledged a job without n2, and n1 comes back on an old copy of its folder that lacks it, when nobody leads. n2 knows of
// a later folder of n1's, if only by its log: they elect nobody before n0 is back. Then the old copy goes.
func TestAnOldCopyElectsNobody(t *testing.T) {
	for name, powerCut := range map[string]bool{"after a stop": false, "after a power cut": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testAnOldCopyElectsNobody(t, powerCut)
		})
	}
}

func testAnOldCopyElectsNobody(t *testing.T, powerCut bool) {
	c := newCluster(t, 3, 2)
	c.carried(0, 3)
	c.counted("n1", 1)
	store, flushed := filepath.Join(c.dir, "n2", datadir.ShardsFolder, "0000"), filepath.Join(t.TempDir(), "store")
	if powerCut {
		c.stop(2)
		if err := os.CopyFS(flushed, os.DirFS(store)); err != nil {
			t.Fatal(err)
		}
		c.start(2, Listeners{})
	}
	putBack := c.startedAgain()
	c.stop(2)
	if powerCut { // what n2 has applied since is in its log alone
		if err := errors.Join(os.RemoveAll(store), os.Rename(flushed, store)); err != nil {
			t.Fatal(err)
		}
	}
	c.apply(0, toyJob)
	c.stop(0)
	c.stop(1)
	putBack()
	c.start(1, Listeners{})
	c.start(2, Listeners{})
	old := c.nodes[1]
	until(t, "find the old copy", func(context.Context) error {
		for _, i := range []int{1, 2} {
			if c.nodes[i].node.local.Get(0).IsLeader() {
				t.Fatalf("n%d leads without what was acknowledged\n%s\n%s", i, c.standing(1), c.standing(2))
			}
		}
		if !old.node.host.StaleDisk() {
			return errors.New("n1 may vote")
		}
		return nil
	})
	c.start(0, Listeners{})
	c.nodes[1] = nil
	if err := <-old.done; !errors.Is(err, ErrOld) {
		t.Fatalf("n1 ended with %v", err)
	}
	until(t, "put the old copy aside", func(context.Context) error {
		c.start(1, Listeners{})
		if len(c.oldCopies(1)) == 1 {
			return nil
		}
		c.stop(1)
		return errors.New("it is taken")
	})
	until(t, "be ready", func(context.Context) error { return c.ready(1) })
	for i := range 3 {
		if jobs := c.nodes[i].node.local.Get(0).State().Catalog().Jobs(); len(jobs) != 1 {
			t.Errorf("n%d has %d jobs", i, len(jobs))
		}
	}
}

// n0 is lost for good. n1 has an old copy of its folder and may not vote, so nobody leads. The operator writes 0
// to the file "starts" of that folder, as docs/runbook.md says. Then n1 votes.
func TestAnOperatorCanLetAnOldCopyOfAFolderVote(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	c.carried(0, 3)
	putBack := c.startedAgain()
	c.apply(0, toyJob)
	c.stop(0)
	c.stop(1)
	putBack()
	c.start(1, Listeners{})
	until(t, "find the old copy", func(context.Context) error {
		if !c.nodes[1].node.host.StaleDisk() {
			return errors.New("n1 may vote")
		}
		return nil
	})
	c.stop(1)
	if err := os.WriteFile(filepath.Join(c.dir, "n1", "starts"), []byte("0"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(1, Listeners{})
	for i := 1; i < 3; i++ {
		until(t, "be ready", func(context.Context) error { return c.ready(i) })
	}
	if jobs := c.nodes[1].node.local.Get(0).State().Catalog().Jobs(); len(jobs) != 1 {
		t.Errorf("%d jobs", len(jobs))
	}
}
