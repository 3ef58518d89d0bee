package region

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/proto/client"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// smallMessages is the most that the callers in this file take in one message. Each answer is larger.
var smallMessages = grpc.MaxCallRecvMsgSize(2 << 20)

func (c *cluster) narrowClient(i int, more ...client.Option) *client.Client {
	c.t.Helper()
	cl, err := client.New([]string{c.config.Nodes[i].GRPC},
		append(more, client.WithPatience(patience), client.WithDialOptions(grpc.WithDefaultCallOptions(smallMessages)))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { cl.Close() })
	return cl
}

// scattered starts a region in which each shard is on one node alone.
func scattered(t *testing.T, size, shards int) *cluster {
	t.Helper()
	return newClustersWith(t, size, shards, func(o *Options) { o.Config.Replication = 1 }, "a")[0]
}

// scanned returns all that a scan answers.
func scanned(ctx context.Context, cl *client.Client, s *watershedv1.Selection) (rows int, states []*watershedv1.ShardState, err error) {
	scan, err := cl.Scan(ctx, &watershedv1.ScanRequest{Selection: s})
	if err != nil {
		return 0, nil, err
	}
	for scan.Next() {
		rows++
	}
	return rows, scan.Summary().GetShards(), scan.Err()
}

// havePoints fails unless there is a state of each shard, in order, with that many points.
func havePoints(states []*watershedv1.ShardState, shards, points int) error {
	for i, s := range states {
		if int(s.GetShard()) != i || len(s.GetPoints()) != points {
			return fmt.Errorf("state %d is of shard %d and has %d points, want %d", i, s.GetShard(), len(s.GetPoints()), points)
		}
	}
	if len(states) != shards {
		return fmt.Errorf("%d states, want %d", len(states), shards)
	}
	return nil
}

func TestNoMessageGrowsWithSourcesTimesShards(t *testing.T) {
	t.Parallel()
	const shards, sources = 20, 1600
	c := scattered(t, 2, shards)
	c.logs.partitions.Store(sources)
	c.apply(0, toyJob)
	until(t, "the sources in every shard", func(context.Context) error {
		_, states, err := c.scan(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE))
		if err != nil {
			return err
		}
		return havePoints(states, shards, sources) // a caller who asks for nothing else finds them in the summary
	})
	for node := range c.nodes {
		cl, keeper := c.narrowClient(node), c.narrowClient(node, client.WithSession(client.NewSession()))
		scan := func(cl *client.Client, omit bool) func() ([]*watershedv1.ShardState, error) {
			return func() ([]*watershedv1.ShardState, error) {
				_, states, err := scanned(t.Context(), cl, &watershedv1.Selection{Job: "toy", OmitPoints: omit})
				return states, err
			}
		}
		show := func(call func(context.Context, string) (*watershedv1.ShowJobResponse, error)) func() ([]*watershedv1.ShardState, error) {
			return func() ([]*watershedv1.ShardState, error) {
				out, err := call(t.Context(), "toy")
				if n := len(out.GetJob().GetSources()); err == nil && n != sources {
					err = fmt.Errorf("the job has %d sources", n)
				}
				return out.GetShards(), err
			}
		}
		for _, x := range []struct {
			name   string
			ask    func() ([]*watershedv1.ShardState, error)
			points int
		}{
			{"scan", scan(cl, false), sources},
			{"scan without points", scan(cl, true), 0},
			{"scan of a session, which needs them", scan(keeper, true), sources},
			{"show", show(cl.ShowJob), sources},
			{"brief show", show(cl.ShowJobBriefly), 0},
		} {
			// On a busy machine show leaves out a shard whose leader does not answer in time.
			until(t, fmt.Sprintf("%s at node %d", x.name, node), func(context.Context) error {
				states, err := x.ask()
				if err != nil {
					return err
				}
				return havePoints(states, shards, x.points)
			})
		}
	}
}

func TestWideRowsComeInSeveralMessages(t *testing.T) {
	t.Parallel()
	c := scattered(t, 2, 1)
	f := c.feed(c.apply(0, toyJob).Job.Generation, 0)
	keys := make([]string, 250)
	for i := range keys {
		keys[i] = fmt.Sprintf("%012000d", i)
	}
	toy := &watershedv1.Selection{Job: "toy"}
	var watches []*client.Watch
	for node := range c.nodes {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		until(t, "watch", func(context.Context) error {
			w, err := c.narrowClient(node).Watch(ctx, toy, nil)
			if err == nil {
				watches = append(watches, w)
			}
			return err
		})
	}
	f.send(0, 500, keys...)
	for node, w := range watches {
		for range keys {
			if !w.Next() {
				t.Fatalf("watch at node %d: %v", node, w.Err())
			}
		}
		if rows, _, err := scanned(t.Context(), c.narrowClient(node), toy); err != nil || rows != len(keys) {
			t.Errorf("scan at node %d: %d rows: %v", node, rows, err)
		}
	}
}

func TestListsComeInPages(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 1, "a", "b")
	names := []string{"j1", "j2", "j3", "j4", "j5"}
	for _, name := range names {
		regions[0].apply(0, strings.Replace(toyJob, "toy", name, 1)+"# "+strings.Repeat("x", 600<<10)+"\n")
	}
	cl := regions[1].narrowClient(0)
	until(t, "all jobs in region b", func(ctx context.Context) error {
		jobs, err := watershedv1.NewJobServiceClient(regions[1].conn(0)).List(ctx, &watershedv1.ListJobsRequest{})
		if n := len(jobs.GetJobs()); err == nil && n != len(names) {
			err = fmt.Errorf("a caller who asks for no page gets %d jobs", n)
		}
		return err
	})
	jobs, err := cl.ListJobs(t.Context())
	if got := lists.Map(jobs, (*watershedv1.Job).GetName); err != nil || !slices.Equal(got, names) {
		t.Errorf("jobs %q: %v", got, err)
	}
	sources, err := cl.Sources(t.Context())
	if err != nil || len(sources) != len(regions) {
		t.Fatalf("sources of %d regions: %v", len(sources), err)
	}
	for _, r := range sources {
		if got := lists.Map(r.GetJobs(), (*watershedv1.Job).GetName); !slices.Equal(got, names) {
			t.Errorf("region %s has the sources of %q %s", r.GetRegion(), got, r.GetNote())
		}
	}
}

// The regions tell where their shards stand in pages. If one were left out, the seal could not say that every shard has all records.
func TestASealHearsOfEveryShard(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 18)
	f := c.feed(c.apply(0, toyJob).Job.Generation, 0)
	f.send(0, 500, "x", "y")
	until(t, "stop the source", func(ctx context.Context) error {
		_, err := c.nodes[0].node.local.Get(0).Propose(ctx, &shard.SourceStopped{Generation: f.id, Source: f.source, Reason: "log was cut"})
		return err
	})
	answer, err := c.narrowClient(0).SealSource(t.Context(), &watershedv1.SealSourceRequest{Source: "a/events/0", From: new(int64(9))})
	if err != nil || answer.GetSources()[0].GetWhole() != f.next.Offset {
		t.Fatalf("sealed as %v, want whole up to %d: %v", answer, f.next.Offset, err)
	}
}

func TestAWorkerNamesABoundedNumberOfFlushes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	held := flush.Offsets{}
	for p := range int32(1000) {
		held[crdt.Source{Region: "a", Topic: "events", Partition: p}] = 1
	}
	c.nodes[0].node.env.Router.SetWorker(fakeWorker(func(flush.Demand) flush.Offsets { return held }))
	read := &regionv1.UnflushedRequest_Read{Generation: c.apply(0, toyJob).Job.Generation}
	stream, err := regionv1.NewShardServiceClient(c.conn(0)).Unflushed(t.Context(), smallMessages)
	if err == nil {
		err = stream.Send(&regionv1.UnflushedRequest{Deployment: "test", Reads: slices.Repeat([]*regionv1.UnflushedRequest_Read{read}, router.MaxAsked)})
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := stream.Recv(); err != nil || len(out.GetFlushes()) < 1000 {
		t.Errorf("%d flushes: %v", len(out.GetFlushes()), err)
	}
}
