package region

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/s3"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/backup"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/router"
)

// prepareRegion makes up a region of one that keeps checkpoints; none of its nodes runs.
func prepareRegion(t *testing.T, url string, member uint16, shards int, nodes ...string) (*cluster, []Listeners) {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), logs: &fakeLogs{}, nodes: make([]*running, len(nodes)), conns: router.NewConns()}
	c.logs.partitions.Store(2)
	c.config = config.Config{
		Deployment: "test", Region: "a", Shards: shards, Kafka: config.Kafka{Brokers: []string{"127.0.0.1:1"}},
		Regions:     []config.Region{{Name: "a", Member: member}},
		Checkpoints: config.Checkpoints{URL: url, Interval: config.Duration(time.Hour)},
	}
	var ports []Listeners
	for _, name := range nodes {
		l := listeners(t)
		ports = append(ports, l)
		c.config.Nodes = append(c.config.Nodes, config.Node{
			ID: name, Raft: l.Raft.Addr().String(), GRPC: l.GRPC.Addr().String(), HTTP: l.HTTP.Addr().String(),
		})
	}
	t.Cleanup(func() {
		end(c)
		for _, l := range ports {
			l.Raft.Close()
			l.GRPC.Close()
			l.HTTP.Close()
		}
	})
	return c, ports
}

// nodeConfig returns the configuration of a node, to restore from what is named; "" for nothing.
func (c *cluster) nodeConfig(i int, restore string) config.Config {
	out := c.config
	out.Node, out.Data = c.config.Nodes[i].ID, filepath.Join(c.dir, c.config.Nodes[i].ID)
	out.Checkpoints.Restore = restore
	return out.Defaults()
}

// restoreAll restores every node and starts it.
func (c *cluster) restoreAll(ports []Listeners, which string) {
	c.t.Helper()
	for i := range c.nodes {
		if err := backup.Restore(c.t.Context(), c.nodeConfig(i, which), testLogger()); err != nil {
			c.t.Fatal(err)
		}
		c.start(i, ports[i])
	}
}

func (c *cluster) checkpoint(name string) *watershedv1.Checkpoint {
	c.t.Helper()
	var out *watershedv1.Checkpoint
	until(c.t, "checkpoint", func(ctx context.Context) error {
		var err error
		for i := range c.nodes {
			var answer *watershedv1.CheckpointResponse
			answer, err = watershedv1.NewClusterServiceClient(c.conn(i)).Checkpoint(ctx, &watershedv1.CheckpointRequest{Savepoint: name})
			if err == nil {
				out = answer.GetCheckpoint()
				return nil
			}
		}
		return err
	})
	return out
}

func TestEveryNodeTakesACallForACheckpoint(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	c, ports := prepareRegion(t, proxy.Place("test"), 1, 1, "n0", "n1")
	for i := range ports {
		c.start(i, ports[i])
	}
	for i := range ports {
		until(t, "checkpoint", func(ctx context.Context) error {
			_, err := watershedv1.NewClusterServiceClient(c.conn(i)).Checkpoint(ctx, &watershedv1.CheckpointRequest{})
			return err
		})
	}
}

// TestARestoredRegionGoesOn: a region of three nodes is gone with its disks; one node of another name continues from its last
// checkpoint, points and rows of one moment, and then three others from a savepoint.
func TestARestoredRegionGoesOn(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	url := proxy.Place("test")
	first, ports := prepareRegion(t, url, 1, 2, "n0", "n1", "n2")
	for i := range ports {
		first.start(i, ports[i])
	}
	job := first.apply(0, toyJob).GetJob().GetGeneration()
	f := first.feed(job, 0)
	f.send(0, 500, "x", "y", "z", "x")
	saved := first.checkpoint("before")
	f.send(1, 600, "x")
	was := maps.Clone(f.at)
	next := f.next
	want := []string{"1000 x n=3 s=6 r=3 false", "1000 y n=1 s=2 r=1 false", "1000 z n=1 s=2 r=1 false"}
	first.expect(2, toyScan(0), want)
	last := first.checkpoint("")
	if last.GetId() <= saved.GetId() || saved.GetSavepoint() != "before" || len(last.GetIndexes()) != 2 || last.GetBytes() == 0 {
		t.Fatalf("%v, then %v", saved, last)
	}
	f.send(2, 700, "y") // is lost, and read again
	for i := range first.nodes {
		first.stop(i)
	}
	if err := os.RemoveAll(first.dir); err != nil {
		t.Fatal(err)
	}

	second, ports := prepareRegion(t, url, 2, 2, "m0")
	second.restoreAll(ports, checkpoint.Latest)
	second.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE), want)
	again := second.feed(job, 0)
	again.at, again.next = was, next
	again.send(0, 700, "y")
	want[1] = "1000 y n=2 s=4 r=2 false"
	second.expect(0, toyScan(0), want)
	second.stop(0)
	second.start(0, Listeners{})
	second.expect(0, toyScan(0), want)
	if c := second.checkpoint(""); c.GetId() <= last.GetId() || c.GetMember() != 2 {
		t.Errorf("the restored region's checkpoint is %v", c)
	}

	third, ports := prepareRegion(t, url, 3, 2, "o0", "o1", "o2")
	third.restoreAll(ports, "before")
	for i := range third.nodes {
		third.expect(i, toyScan(watershedv1.Consistency_CONSISTENCY_LOCAL),
			[]string{"1000 x n=2 s=4 r=2 false", "1000 y n=1 s=2 r=1 false", "1000 z n=1 s=2 r=1 false"})
	}
}

// Each is refused in one line, and nothing is left of it.
func TestAWrongRestoreIsRefusedInOneLineAndLeavesNothing(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	url := proxy.Place("test")
	first, ports := prepareRegion(t, url, 1, 2, "n0")
	first.start(0, ports[0])
	first.feed(first.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 500, "x")
	first.checkpoint("")
	for name, x := range map[string]struct {
		change func(*config.Config)
		want   error
		says   string
	}{
		"under its old number":  {func(c *config.Config) { c.Regions[0].Member = 1 }, checkpoint.ErrMember, "set a higher number"},
		"of another count":      {func(c *config.Config) { c.Shards = 4 }, checkpoint.ErrForeign, "2 shards, and this deployment has 4"},
		"of another deployment": {func(c *config.Config) { c.Deployment = "other" }, checkpoint.ErrForeign, "deployment test"},
		"that is not there":     {func(c *config.Config) { c.Checkpoints.Restore = "99" }, checkpoint.ErrNone, "99"},
		"over data":             {func(c *config.Config) { c.Data = filepath.Join(first.dir, "n0"); c.Node = "n0" }, backup.ErrNotEmpty, "already contains data"},
	} {
		t.Run(name, func(t *testing.T) {
			c := first.nodeConfig(0, checkpoint.Latest)
			c.Data = filepath.Join(t.TempDir(), "data")
			c.Regions = []config.Region{{Name: "a", Member: 2}}
			x.change(&c)
			err := backup.Restore(t.Context(), c, testLogger())
			if !errors.Is(err, x.want) || !strings.Contains(err.Error(), x.says) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%v", err)
			}
			if left, err := os.ReadDir(c.Data); err == nil && x.want != backup.ErrNotEmpty {
				t.Errorf("%v is left", left)
			}
		})
	}
}

// What a node held is moved aside for a checkpoint, and stays where it is if none can be begun with.
func TestOldDataIsMovedAsideOnlyIfACheckpointCanReplaceIt(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	first, ports := prepareRegion(t, proxy.Place("test"), 1, 2, "n0")
	first.start(0, ports[0])
	first.checkpoint("")
	c := first.nodeConfig(0, checkpoint.Latest)
	c.Regions = []config.Region{{Name: "a", Member: 2}}
	if err := backup.Replace(t.Context(), c, testLogger()); !errors.Is(err, datadir.ErrLocked) {
		t.Errorf("under a node that runs: %v", err)
	}
	first.stop(0)
	c.Regions[0].Member = 1
	if err := backup.Replace(t.Context(), c, testLogger()); !errors.Is(err, checkpoint.ErrMember) {
		t.Errorf("under its old number: %v", err)
	}
	if _, err := os.Stat(filepath.Join(c.Data, datadir.RaftFolder)); err != nil {
		t.Errorf("the data is gone though nothing was restored: %v", err)
	}
	c.Regions[0].Member = 2
	if err := backup.Replace(t.Context(), c, testLogger()); err != nil {
		t.Fatal(err)
	}
	kept, err := filepath.Glob(c.Data + ".before-restore-*/" + datadir.RaftFolder)
	if _, restored := os.Stat(filepath.Join(c.Data, datadir.RestoreFolder)); err != nil || len(kept) != 1 || restored != nil {
		t.Errorf("kept: %v, %v; restored: %v", kept, err, restored)
	}
}

// This test is gone on with; nothing runs on half of it.
func TestAnInterruptedRestoreResumesAndNoNodeRunsOnHalfOfIt(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	url := proxy.Place("test")
	first, ports := prepareRegion(t, url, 1, 2, "n0")
	first.start(0, ports[0])
	first.feed(first.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 500, "x", "y")
	first.checkpoint("")
	first.stop(0)
	second, ports := prepareRegion(t, url, 2, 2, "m0")
	for cut := 1; ; cut++ {
		ctx, cancel := context.WithCancel(t.Context())
		passed := 0
		proxy.Set(s3.Faults{Cut: cutAfter(cut, &passed, cancel)})
		err := backup.Restore(ctx, second.nodeConfig(0, checkpoint.Latest), testLogger())
		cancel()
		proxy.Set(s3.Faults{})
		if err == nil {
			break
		}
		if mark, e := datadir.ReadRestore(second.nodeConfig(0, "").Data); e != nil {
			t.Fatal(e)
		} else if mark != nil {
			o := Options{
				Config: second.nodeConfig(0, ""), Parts: Parts{Logs: second.logs}, Fatal: func(error) {},
				Listeners: listeners(t),
			}
			if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "did not finish") {
				t.Fatalf("a node runs on half a restore: %v", err)
			}
		}
	}
	second.start(0, ports[0])
	second.expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false", "1000 y n=1 s=2 r=1 false"})
}

// A restore finds its checkpoint damaged. Under the same number nothing else can be begun with, under the
// next one whatever is named, from the same folder.
func TestSwitchingFromADamagedCheckpointNeedsANewMemberNumber(t *testing.T) {
	t.Parallel()
	server, proxy := s3.Serve(t)
	url := proxy.Place("test")
	first, ports := prepareRegion(t, url, 1, 2, "n0")
	first.start(0, ports[0])
	f := first.feed(first.apply(0, toyJob).GetJob().GetGeneration(), 0)
	f.send(0, 500, "x", "y")
	good := first.checkpoint("")
	kept := tables(t, server)
	f.send(0, 600, bulkyKeys()...)
	bad := first.checkpoint("")
	first.stop(0)
	for path := range tables(t, server) {
		if !kept[path] {
			damage(t, path)
		}
	}

	second, ports := prepareRegion(t, url, 2, 2, "m0")
	restore := func(member uint16, which string) error {
		second.config.Regions = []config.Region{{Name: "a", Member: member}}
		return backup.Restore(t.Context(), second.nodeConfig(0, which), testLogger())
	}
	refused := func(err, want error, says string) {
		t.Helper()
		if !errors.Is(err, want) || !strings.Contains(err.Error(), says) {
			t.Errorf("%v; it is to say %q", err, says)
		}
	}
	id := strconv.FormatUint(good.GetId(), 10)
	refused(restore(2, checkpoint.Latest), checkpoint.ErrTorn, "looks complete is "+id)
	refused(restore(2, id), checkpoint.ErrMember, fmt.Sprintf("with `member: 2`, the region is already restored from checkpoint %d", bad.GetId()))
	if err := restore(3, ""); err == nil || !strings.Contains(err.Error(), "name the checkpoint") {
		t.Errorf("the next number, and no checkpoint: %v", err)
	}
	if err := restore(3, id); err != nil {
		t.Fatal(err)
	}
	refused(restore(3, strconv.FormatUint(bad.GetId(), 10)), checkpoint.ErrMember, "with `member: 3`, the region is already restored from checkpoint "+id)
	for _, again := range []string{"", id, checkpoint.Latest} {
		if err := restore(3, again); err != nil {
			t.Errorf("%q once more: %v", again, err)
		}
	}
	if err := restore(4, id); err != nil { // the operator counts on though nothing was wrong
		t.Fatal(err)
	}
	second.start(0, ports[0])
	second.expect(0, toyScan(0), []string{"1000 x n=1 s=2 r=1 false", "1000 y n=1 s=2 r=1 false"})
	second.stop(0)
	refused(restore(5, id), backup.ErrNotEmpty, "already contains data")
}

// bulkyKeys returns keys that give each of two shards a file that is too large for its manifest.
func bulkyKeys() []string {
	keys := make([]string, 2000)
	for i := range keys {
		for range 20 {
			keys[i] += rand.Text()
		}
	}
	return keys
}

// tables returns the paths of the files of shards' checkpoints that are objects of their own.
func tables(t *testing.T, server *s3.Server) map[string]bool {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(server.Data(t), "test/a/shards/*/tables/*"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]bool{}
	for _, path := range found {
		out[path] = true
	}
	return out
}

// damage turns a byte of a file round.
func damage(t *testing.T, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 0x40
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// cutAfter ends what uses the store at request n.
func cutAfter(n int, passed *int, cancel func()) func(*http.Request) bool {
	var mu sync.Mutex
	return func(*http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		if *passed++; *passed < n {
			return false
		}
		cancel()
		return true
	}
}

// A region of two that was wiped begins with an old checkpoint under a new number, which the
// other one is told of; what it had taken since, of its own sources too, it gets from there, and continues from it.
func TestARestoredRegionGetsWhatItsCheckpointLacksFromPeers(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	url := proxy.Place("test")
	regions := newClusters(t, 1, 2, "a", "b")
	a, b := regions[0], regions[1]
	b.stop(0)
	b.config.Checkpoints = config.Checkpoints{URL: url, Interval: config.Duration(time.Hour)}
	b.start(0, Listeners{})
	id := a.apply(0, toyJob).GetJob().GetGeneration()
	fa, fb := a.feed(id, 0), b.feed(id, 0)
	fa.send(0, 500, "x")
	fb.send(0, 500, "y", "z")
	b.checkpoint("")
	fa.send(0, 600, "x", "y")
	fb.send(0, 600, "y")
	want := []string{"1000 x n=2 s=4 r=2 false", "1000 y n=3 s=6 r=3 false", "1000 z n=1 s=2 r=1 false"}
	a.expect(0, toyScan(0), want)
	b.stop(0)
	if err := os.RemoveAll(b.dir); err != nil {
		t.Fatal(err)
	}
	fa.send(0, 700, "z")
	want[2] = "1000 z n=2 s=4 r=2 false"

	members := slices.Clone(b.config.Regions)
	members[1].Member = 3
	a.stop(0)
	a.config.Regions, b.config.Regions = members, members
	a.start(0, Listeners{})
	if err := backup.Restore(t.Context(), b.nodeConfig(0, checkpoint.Latest), testLogger()); err != nil {
		t.Fatal(err)
	}
	b.start(0, Listeners{})
	b.expect(0, toyScan(0), want)
	fb.send(0, 700, "x")
	want[0] = "1000 x n=3 s=6 r=3 false"
	for _, c := range regions {
		c.expect(0, toyScan(0), want)
	}
}

// What a standby has fetched while the region ran need not be fetched when it is gone.
func TestARestoreFetchesNothingThatAStandbyAlreadyHas(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	url := proxy.Place("test")
	first, ports := prepareRegion(t, url, 1, 2, "n0")
	first.start(0, ports[0])
	f := first.feed(first.apply(0, toyJob).GetJob().GetGeneration(), 0)
	f.send(0, 500, "x", "y")
	bulky := first.apply(0, strings.Replace(toyJob, "name: toy", "name: bulky", 1))
	first.feed(bulky.GetJob().GetGeneration(), 0).send(0, 500, bulkyKeys()...)
	first.checkpoint("")
	second, ports := prepareRegion(t, url, 2, 2, "m0")
	c := second.nodeConfig(0, checkpoint.Latest)
	c.Checkpoints.Interval = config.Duration(100 * time.Millisecond)
	ctx, stop := context.WithCancel(t.Context())
	came := make(chan uint64, 10)
	ended := make(chan error, 1)
	go func() { ended <- backup.Follow(ctx, c, testLogger(), func(id uint64) { came <- id }) }()
	for round := range 2 {
		want := uint64(round + 1)
		for id := uint64(0); id < want; {
			select {
			case id = <-came:
			case err := <-ended:
				t.Fatal("it has ended: ", err)
			case <-time.After(patience):
				t.Fatal("nothing comes")
			}
		}
		if round == 0 {
			if err := backup.Restore(t.Context(), c, testLogger()); !errors.Is(err, datadir.ErrLocked) {
				t.Fatalf("a restore beside it: %v", err)
			}
			f.send(0, 600, "x")
			first.checkpoint("")
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	first.stop(0)
	var fetched atomic.Int64
	proxy.Set(s3.Faults{Busy: func(r *http.Request) bool {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/tables/") {
			fetched.Add(1)
		}
		return false
	}})
	second.restoreAll(ports, checkpoint.Latest)
	if n := fetched.Load(); n > 0 {
		t.Errorf("%d files were fetched though all were there", n)
	}
	second.expect(0, toyScan(0), []string{"1000 x n=2 s=4 r=2 false", "1000 y n=1 s=2 r=1 false"})
}
