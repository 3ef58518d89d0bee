package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/internal/disk"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// mountDisk mounts a disk for as long as the test lasts, and returns where. The test is skipped where that can't be done.
func mountDisk(t testing.TB) (d *disk.Disk, at string) {
	t.Helper()
	at = t.TempDir()
	d, err := disk.Mount(t.TempDir(), at)
	if err != nil {
		leftout.Skip(t, "faulty disks", err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d, at
}

// leader returns which node leads a shard, as another one than not sees it; -1 while none does.
func (r *testRegion) leader(shard uint32, not int) int {
	r.t.Helper()
	answer, err := askOne(r.nodes[(not+1)%len(r.nodes)].GRPC, 10*time.Second, watershedv1.NewClusterServiceClient,
		watershedv1.ClusterServiceClient.Topology, &watershedv1.TopologyRequest{})
	if err != nil {
		return -1
	}
	for _, region := range answer.GetRegions() {
		for _, s := range region.GetShards() {
			for i := range r.nodes {
				if s.GetShard() == shard && s.GetLeader() == r.nodes[i].ID {
					return i
				}
			}
		}
	}
	return -1
}

// onDisks starts a region whose nodes have disks of their own, with a job, and returns who leads shard 0.
func onDisks(t *testing.T) (r *testRegion, disks [3]*disk.Disk, leader int, traffic func(who string)) {
	t.Helper()
	binary(t)
	cluster, cl := broker(t, "")
	createTopic(t, cl, "events", 4)
	r = newThreeNodes(t, cluster.ListenAddrs()[0])
	for i, n := range r.nodes {
		var at string
		disks[i], at = mountDisk(t)
		n.Data = filepath.Join(at, "data")
	}
	sent := 0
	traffic = func(who string) {
		t.Helper()
		produceEvents(t, cl, "a", 4)
		sent += 4
		awaitRows(t, counted("a", sent), "--endpoint", who)
	}
	r.start()
	must(t, append([]string{"job", "apply", writeJob(t, eventJob)}, r.endpoint(solo)...)...)
	traffic(r.nodes[0].GRPC)
	await(t, settleWithin, "a leader", func() (bool, string) {
		leader = r.leader(0, 0)
		return leader >= 0, "none"
	})
	return r, disks, leader, traffic
}

// TestHungDiskLosesItsLeaderships hangs the disk of a leader: the others lead on while its process still runs, then that ends
// with one line, and when the disk is well again the node comes back with everything.
func TestHungDiskLosesItsLeaderships(t *testing.T) {
	r, disks, leader, traffic := onDisks(t)
	other, hung := r.nodes[(leader+1)%3].GRPC, r.nodes[leader]
	disks[leader].Set(disk.Fault{Hang: true})
	start := time.Now()
	file := writeJob(t, strings.Replace(eventJob, "name: events", "name: others", 1)) // something for the leader to write
	applied := make(chan result, 1)
	go func() { applied <- watershed(t, nil, "job", "apply", file, "--endpoint", other) }()
	await(t, settleWithin, "another leader", func() (bool, string) {
		now := r.leader(0, leader)
		return now >= 0 && now != leader, fmt.Sprint(now)
	})
	t.Logf("another node led after %v", time.Since(start))
	if hung.Process().Ended() {
		t.Error("leadership moved only because the process had ended")
	}
	if x := <-applied; x.status != 0 {
		t.Errorf("a write over the change of leaders: %s", x.stderr)
	}
	traffic(other)
	if err := wait(hung.Process()); err == nil || !strings.Contains(hung.Output(), "the node cannot go on") ||
		!strings.Contains(hung.Output(), "disk stalled: the operation did not complete") {
		t.Errorf("the node with the hung disk: %v:\n%s", err, hung.Output())
	}
	traffic(other)
	disks[leader].Set(disk.Fault{})
	r.nodes[leader].start()
	traffic(hung.GRPC)
}

// TestFailedFsyncEndsTheNode: a leader whose fsync fails is gone at once, and nothing that was acknowledged with it.
func TestFailedFsyncEndsTheNode(t *testing.T) {
	r, disks, leader, traffic := onDisks(t)
	other, broken := r.nodes[(leader+1)%3].GRPC, r.nodes[leader]
	disks[leader].Set(disk.Fault{FailSync: true})
	traffic(other)
	if err := wait(broken.Process()); err == nil || !strings.Contains(broken.Output(), "the node cannot go on") ||
		!strings.Contains(broken.Output(), "input/output error") {
		t.Errorf("the node with the broken disk: %v:\n%s", err, broken.Output())
	}
	traffic(other)
	disks[leader].Set(disk.Fault{})
	r.nodes[leader].start()
	traffic(broken.GRPC)
}
