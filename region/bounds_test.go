package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
)

// page reads a page of a node.
func (c *cluster) page(i int, path string) string {
	c.t.Helper()
	answer, err := http.Get("http://" + c.nodes[i].node.HTTP() + path)
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// A disk that is nearly full takes nothing that adds to a table of any type, and says so with the numbers. Values are read and taken away, and
// jobs deleted, meanwhile, and writes are taken again when there is room.
func TestANearlyFullDiskRefusesTableWritesButNotReadsOrDeletes(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 40)
	c := newClustersWith(t, 1, 1, func(o *Options) {
		o.Config.Store.MinFree = 1 << 30
		o.StatFS = func(string) (limit.Space, error) { return limit.Space{Total: 1 << 41, Free: free.Load()}, nil }
	}, "a")[0]
	c.apply(0, toyJob)
	more := map[string]*watershedv1.WriteRequest{"counter": increment(1), "register": put("b"), "set": add("b"), "owned": put("b")}
	first := map[string]*watershedv1.WriteRequest{"counter": increment(1), "register": put("a"), "set": add("a"), "owned": put("a")}
	less := map[string]*watershedv1.WriteRequest{"register": erase(), "set": remove("a"), "owned": erase()}
	for kind, in := range first {
		durability := ""
		if kind == "owned" {
			durability = "durability: region\n"
		}
		c.table(0, "name: "+kind+"\ntype: "+kind+"\n"+durability)
		s := scribe{c, kind}
		s.write(0, s.prepare(0, "k", in))
	}
	free.Store(12345)
	until(t, "the node knows", func(context.Context) error {
		if _, _, short := c.nodes[0].node.disk.State(); !short {
			return context.DeadlineExceeded
		}
		return nil
	})
	if text := c.page(0, "/metrics"); !strings.Contains(text, "\nwatershed_disk_free_bytes 12345\n") {
		t.Error("the free space is not shown")
	}
	for kind, in := range more {
		s := scribe{c, kind}
		_, err := watershedv1.NewStateServiceClient(c.conn(0)).Write(t.Context(), s.prepare(0, "k", in))
		if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "12345 bytes are free, 1073741824 are kept") ||
			len(status.Convert(err).Details()) != 1 {
			t.Errorf("a write to a table of type %s: %v", kind, err)
		}
		if got := s.get(0, "k"); got != "a" && got != "1" {
			t.Errorf("a table of type %s has %q", kind, got)
		}
	}
	for kind, in := range less {
		s := scribe{c, kind}
		s.write(0, s.prepare(0, "k", in))
		if got := s.get(0, "k"); got != "none" && got != "" {
			t.Errorf("a table of type %s has %q after a deletion", kind, got)
		}
	}
	if _, err := watershedv1.NewJobServiceClient(c.conn(0)).Delete(t.Context(), &watershedv1.DeleteJobRequest{Name: "toy"}); err != nil {
		t.Errorf("a job is not deleted: %v", err)
	}
	free.Store(1 << 40)
	s := scribe{c, "counter"}
	s.write(0, s.prepare(0, "k", increment(1)))
	if got := s.get(0, "k"); got != "2" {
		t.Errorf("the counter is at %s", got)
	}
}

// Every bound is shown with its use, and one that is used up refuses with a time to wait.
func TestBoundsAreShownAndHold(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.Watchers = 1 }, "a")[0]
	c.apply(0, toyJob)
	client := watershedv1.NewStateServiceClient(c.conn(0))
	request := &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "toy"}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first, err := client.Watch(ctx, request)
	if err == nil {
		_, err = first.Recv()
	}
	if err != nil {
		t.Fatal(err)
	}
	second, err := client.Watch(t.Context(), request)
	if err == nil {
		_, err = second.Recv()
	}
	if status.Code(err) != codes.ResourceExhausted || len(status.Convert(err).Details()) != 1 {
		t.Errorf("a watcher too many: %v", err)
	}
	text := c.page(0, "/metrics")
	for _, name := range []string{
		"calls", "region_calls", "scans", "region_reads", "watchers", "peer_streams", "grpc_connections", "http_connections", "sql_connections",
		"raft_connections", "shard_proposal_bytes", "shard_backlog_bytes", "shard_table_bytes", "peer_queue_bytes", "snapshot_transfers",
		"peer_window_bytes", "jobs", "whole_watches",
	} {
		if !strings.Contains(text, `watershed_limit_used_ratio{name="`+name+`"} `) {
			t.Errorf("the use of %s is not shown", name)
		}
	}
	for _, name := range []string{"disk_free_bytes", "totals_bytes", "view_bytes", "feed_bytes", "batch_bytes"} {
		if !strings.Contains(text, `watershed_limited_total{name="`+name+`"} `) {
			t.Errorf("the refusals of %s are not shown", name)
		}
	}
	if !inUse(text, "watchers") {
		t.Error("the watcher is not counted")
	}
	cancel()
	until(t, "there is room for a watcher", func(ctx context.Context) error {
		w, err := client.Watch(ctx, request)
		if err == nil {
			_, err = w.Recv()
		}
		return err
	})
}

// A node takes no commands of another deployment, and none that only its own tasks may propose.
func TestProposeIsForMembers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.apply(0, toyJob)
	client := regionv1.NewShardServiceClient(c.conn(0))
	for deployment, want := range map[string]codes.Code{"other": codes.PermissionDenied, "": codes.PermissionDenied} {
		_, err := client.Propose(t.Context(), &regionv1.ProposeRequest{Deployment: deployment, Command: []byte{1}})
		if status.Code(err) != want {
			t.Errorf("deployment %q: %v", deployment, err)
		}
	}
	_, err := client.Propose(t.Context(), &regionv1.ProposeRequest{
		Deployment: "test", Command: shard.Encode(&shard.Horizon{Generation: crdt.GenerationID{15: 1}, H: 1 << 50}),
	})
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "horizon is internal") {
		t.Errorf("a horizon from outside: %v", err)
	}
}

// There are no more jobs than the configuration allows; those that are there are changed as ever, and a place that is given
// up is another's.
func TestJobsAreBounded(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.Jobs = 1 }, "a")[0]
	c.apply(0, toyJob)
	client := watershedv1.NewJobServiceClient(c.conn(0))
	other := strings.Replace(toyJob, "toy", "other", 1)
	_, err := client.Apply(t.Context(), &watershedv1.ApplyJobRequest{File: []byte(other)})
	if status.Code(err) != codes.ResourceExhausted || len(status.Convert(err).Details()) != 0 || !strings.Contains(err.Error(), "has 1, and the limit is 1") {
		t.Errorf("a job too many: %v", err)
	}
	if text := c.page(0, "/metrics"); !strings.Contains(text, `watershed_limit_used_ratio{name="jobs"} 1`) ||
		!strings.Contains(text, `watershed_limited_total{name="jobs"} 1`) {
		t.Error("the jobs are not counted")
	}
	c.apply(0, toyJob)
	if _, err := client.Delete(t.Context(), &watershedv1.DeleteJobRequest{Name: "toy"}); err != nil {
		t.Fatal(err)
	}
	c.apply(0, other)
}

// A call is refused before its message is read: one that has said no more than what it wants keeps the next one out, and its place is
// free again when it goes.
func TestCallsAreBoundedBeforeTheirMessages(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.Calls = 1 }, "a")[0]
	table := c.table(0, "name: visits\ntype: counter\n")
	ctx, goes := context.WithCancel(t.Context())
	defer goes()
	silent, err := c.conn(0).NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, watershedv1.StateService_Write_FullMethodName)
	if err != nil {
		t.Fatal(err)
	}
	show := func(ctx context.Context) error {
		_, err := watershedv1.NewTableServiceClient(c.conn(0)).Show(ctx, &watershedv1.ShowTableRequest{Name: table.GetName()})
		return err
	}
	until(t, "the next call to be refused", func(ctx context.Context) error {
		err := show(ctx)
		if status.Code(err) != codes.ResourceExhausted {
			return fmt.Errorf("it comes to %w", cmp.Or(err, errors.New("an answer")))
		}
		if details := status.Convert(err).Details(); len(details) != 1 || !strings.Contains(err.Error(), "calls: 1 of 1 calls are in use") {
			t.Errorf("%v with %v", err, details)
		}
		return nil
	})
	goes()
	if err := silent.RecvMsg(&watershedv1.WriteResponse{}); status.Code(err) != codes.Canceled {
		t.Errorf("the silent call ended with %v", err)
	}
	until(t, "a call when the silent one has gone", show)
	for range 100 { // one after the other they never meet
		if err := show(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// inUse reports whether a page of metrics shows some use of a limit.
func inUse(page, limit string) bool {
	series := `watershed_limit_used_ratio{name="` + limit + `"} `
	return strings.Contains(page, series) && !strings.Contains(page, series+"0\n")
}

func TestSinksDisplaceCachesOnlyOnANodeWithMemory(t *testing.T) {
	for _, memory := range []config.Size{0, config.MinMemory} {
		n := &Node{o: Options{Config: config.Config{Memory: memory}}, bounds: limit.NewSet()}
		n.metrics = &metrics.Registries{Node: prometheus.NewRegistry()}
		n.totalsMemory = limit.New("totals_bytes", "bytes", 1<<20, 0)
		n.openBuffers()
		held := budget.In(n.bufferMemory)
		held.Hold(2 << 30)
		if refused := n.totalsMemory.Take(1) != nil; refused != (memory > 0) || (n.batchMemory.Used() > 0) != refused {
			t.Errorf("with memory %s, buffers hold %d bytes, and the caches are refused: %t", memory, n.batchMemory.Used(), refused)
		}
	}
}

func TestBuffersAreEmptyOnceWritesHaveReachedTheOtherRegion(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Memory = 4 << 30 }, "a", "b")
	regions[0].table(0, "name: visits\ntype: counter\n")
	s := scribe{regions[0], "visits"}
	for range 10 {
		s.write(0, s.prepare(0, "k", increment(1)))
	}
	for _, c := range regions {
		n := c.nodes[0].node
		until(t, "the writes are applied, and no buffer is left", func(ctx context.Context) error {
			if _, err := watershedv1.NewTableServiceClient(c.conn(0)).Show(ctx, &watershedv1.ShowTableRequest{Name: "visits"}); err != nil {
				return err
			}
			if got, used := (scribe{c, "visits"}).get(0, "k"), n.batchMemory.Used(); got != "10" || used != 0 || n.env.Buffers == nil {
				return fmt.Errorf("the counter is at %s, and %d bytes count against %v", got, used, n.env.Buffers)
			}
			return nil
		})
	}
}
