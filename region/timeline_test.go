package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// twins is the job toy with two generations, whose rows a test makes up: the first has one record in each row, the second two.
type twins struct {
	*cluster
	old, next [2]*feed // by partition
}

// newTwins gives the keys a to d rows in the windows that end at 1000, 2000 and 3000. The second generation has a file of its own.
func newTwins(c *cluster, file string) *twins {
	c.t.Helper()
	j, err := job.LoadJob("toy", []byte(file))
	if err != nil {
		c.t.Fatal(err)
	}
	first := c.apply(0, toyJob).GetJob().GetGeneration()
	second := (&twins{cluster: c}).swap(0, func(l *catalog.Lineage) catalog.Command {
		l.Generations = append(l.Generations[:1], catalog.Generation{Number: 2, Name: "toy-v2", Rate: catalog.Unlimited, Start: crdt.MinTime})
		begin := &catalog.JobBegin{Lineage: *l}
		begin.JobApply = catalog.JobApply{Name: "toy-v2", File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
		return begin
	}).At
	w := &twins{c, [2]*feed{c.feed(first, 0), c.feed(first, 1)}, [2]*feed{c.feed(second[:], 0), c.feed(second[:], 1)}}
	for _, time := range []int64{500, 1500, 2500} {
		w.old[0].send(0, time, "a", "b")
		w.old[1].send(0, time, "c", "d")
		w.next[0].send(0, time, "a", "a", "b", "b")
		w.next[1].send(0, time, "c", "c", "d", "d")
	}
	return w
}

// swap changes the job's lineage through a node, and does not wait for the shards.
func (w *twins) swap(node int, edit func(*catalog.Lineage) catalog.Command) (l catalog.Lineage) {
	w.t.Helper()
	until(w.t, "an edit of the job", func(ctx context.Context) (err error) {
		l, err = w.nodes[node].node.server.Workflows.SwapLineage(ctx, "toy", func(l *catalog.Lineage, _ *catalog.Generation) (catalog.Command, error) {
			return edit(l), nil
		})
		return err
	})
	return l
}

// give gives the windows that end after a time to the generation of a feed.
func (w *twins) give(node int, after int64, to *feed) {
	w.t.Helper()
	w.swap(node, func(l *catalog.Lineage) catalog.Command {
		l.Timeline = l.Timeline.Switched(after, to.id)
		return &catalog.SetLineage{Lineage: *l}
	})
}

// shownRow returns a row as end, key, values and generation.
func shownRow(r *watershedv1.Row) string {
	text := fmt.Sprint(r.GetWindowEndMs())
	for _, m := range slices.Concat(r.GetKey(), r.GetValues()) {
		v, _ := apivalue.Read(m)
		text += " " + strings.Trim(string(v.AppendJSON(nil)), `"`)
	}
	return text + " " + r.GetGeneration()
}

// read returns the rows of a scan, each followed by a semicolon. begun is called when the columns have come, and may be nil.
func (w *twins) read(ctx context.Context, node int, in *watershedv1.ScanRequest, begun func()) (rows string, states []*watershedv1.ShardState, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := watershedv1.NewStateServiceClient(w.conn(node)).Scan(ctx, in)
	for err == nil && states == nil {
		var m *watershedv1.ScanResponse
		if m, err = stream.Recv(); m.GetColumns() != nil && begun != nil {
			begun()
		}
		for _, r := range m.GetRows().GetRows() {
			rows += shownRow(r) + ";"
		}
		states = m.GetSummary().GetShards()
	}
	return rows, states, err
}

func (w *twins) expectRows(node int, in *watershedv1.ScanRequest, want string) (states []*watershedv1.ShardState) {
	w.t.Helper()
	until(w.t, fmt.Sprintf("%v at node %d", in, node), func(ctx context.Context) (err error) {
		var got string
		if got, states, err = w.read(ctx, node, in, nil); err == nil && got != want {
			err = fmt.Errorf("\n got %s\nwant %s", got, want)
		}
		return err
	})
	return states
}

// keyedScan selects the rows in which a member of the key has a text.
func keyedScan(name, member, text string) *watershedv1.ScanRequest {
	return &watershedv1.ScanRequest{Selection: &watershedv1.Selection{
		Job: name, Key: []*watershedv1.KeyFilter{{Name: member, Value: apivalue.Of(crdt.Text(text))}},
	}}
}

// Each shard is on one node alone, so most parts of an answer come from other nodes.
func TestAJobsNameReadsEachWindowFromTheGenerationThatServesIt(t *testing.T) {
	t.Parallel()
	w := newTwins(scattered(t, 2, 3), strings.Replace(toyJob, "s: sum(v)", "total: sum(v)", 1))
	w.expectRows(0, keyedScan("toy", "k", "a"), "1000 a 1 2 toy-v1;2000 a 1 2 toy-v1;3000 a 1 2 toy-v1;")
	w.give(0, 3000, w.next[0]) // the first generation has an open window, and has read less
	s := w.expectRows(0, keyedScan("toy", "k", "a"), "1000 a 1 null toy-v1;2000 a 1 null toy-v1;3000 a 1 null toy-v1;")[0]
	if s.GetPoints()[0].GetOffset() != 11 || s.GetWatermarkMs() != 2500 {
		t.Errorf("the answer reflects %v", s)
	}
	w.give(0, 2000, w.next[0])
	for node := range w.nodes {
		w.expectRows(node, keyedScan("toy", "k", "a"), "1000 a 1 null toy-v1;2000 a 1 null toy-v1;3000 a 2 4 toy-v2;")
		w.expectRows(node, keyedScan("toy-v1", "k", "c"), "1000 c 1 2 toy-v1;2000 c 1 2 toy-v1;3000 c 1 2 toy-v1;")
		w.expectRows(node, keyedScan("toy-v2", "k", "c"), "1000 c 2 4 toy-v2;2000 c 2 4 toy-v2;3000 c 2 4 toy-v2;")
	}
	top := &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy", FromMs: new(int64(1000))}, Top: 2, By: "total"}
	states := w.expectRows(1, top, "2000 a 1 null toy-v1;2000 b 1 null toy-v1;3000 a 2 4 toy-v2;3000 b 2 4 toy-v2;")
	for _, s := range states {
		var got []string
		for _, x := range s.GetSegments() {
			got = append(got, fmt.Sprint(x.GetGeneration(), " ", max(x.GetAfterMs(), 0), " ", x.GetState().GetPoints()[0].GetOffset()))
		}
		if want := []string{"toy-v1 0 11", "toy-v2 2000 17"}; !slices.Equal(got, want) || crdt.GenerationID(s.GetGeneration()) != w.next[0].id {
			t.Errorf("shard %d reflects %q, want %q", s.GetShard(), got, want)
		}
	}
	w.expectSQL(w.prepareSQL("SELECT n, total FROM toy WHERE k IN ('a', 'd') AND window_end > '1970-01-01 00:00:01Z'"), "[1,null] [1,null] [2,4] [2,4]")
	w.expectSQL(w.prepareSQL("SELECT sum(s) FROM toy_v1"), "[24]")
	w.expectSQL(w.prepareSQL("SELECT sum(total) FROM toy_v2"), "[48]")

	// The first generation is final up to 2000, so it need not reach what a client has seen of the second, nor of another topic.
	seen := keyedScan("toy", "k", "a")
	seen.Selection.Seen = append(states[0].GetPoints(), &watershedv1.SourcePoint{Region: "a", Topic: "other", Offset: 9})
	w.expectRows(0, seen, "1000 a 1 null toy-v1;2000 a 1 null toy-v1;3000 a 2 4 toy-v2;")

	w.swap(0, func(l *catalog.Lineage) catalog.Command {
		return &catalog.SetLineage{Lineage: l.Without(w.old[0].id)}
	})
	if s := w.expectRows(1, keyedScan("toy", "k", "a"), "3000 a 2 4 toy-v2;")[0]; s.GetHorizonMs() != 2000 {
		t.Errorf("without the first generation the horizon is %d", s.GetHorizonMs())
	}
	seen.Selection.Timeline = states[0].GetTimeline()
	until(t, "a read of the earlier timeline to fail", func(ctx context.Context) error {
		if _, _, err := w.read(ctx, 0, seen, nil); status.Code(err) != codes.Aborted {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
}

func TestAKeyFilterAppliesToTheFittedRowsOfAGenerationWithAnotherKey(t *testing.T) {
	t.Parallel()
	w := newTwins(newCluster(t, 1, 2), strings.Replace(toyJob, "{k: k}", "{id: k}", 1))
	w.give(0, 1000, w.next[0])
	w.expectRows(0, keyedScan("toy", "id", "a"), "2000 a 2 4 toy-v2;3000 a 2 4 toy-v2;")
	in := keyedScan("toy", "id", "null")
	w.expectRows(0, in, strings.Repeat("1000 null 1 2 toy-v1;", 4))
	in.Selection.Key[0].Value = nil
	out, err := watershedv1.NewStateServiceClient(w.conn(0)).Get(t.Context(), &watershedv1.GetRequest{Selection: in.GetSelection()})
	if len(out.GetRows()) != 4 || len(out.GetOtherShards()) != 1 {
		t.Errorf("got %v, %v", out, err)
	}
}

// keyOn returns one of the twins' keys that a shard holds.
func (w *twins) keyOn(id keyspace.ShardID) string {
	keys := []string{"a", "b", "c", "d"}
	return keys[slices.IndexFunc(keys, func(k string) bool { return keyspace.ShardOf(crdt.Text(k).AppendKey(nil), w.config.Shards) == id })]
}

// holdBack makes a node's copy of the catalog stand still until release is called. It uses a key of shard 0.
func (w *twins) holdBack(node int) (release func()) {
	held, released := make(chan struct{}), make(chan struct{})
	hold := sync.OnceFunc(func() { close(held) })
	stop := w.nodes[node].node.local.Get(0).Observe(func(shard.Change) { hold(); <-released })
	release = sync.OnceFunc(func() { stop(); close(released) })
	w.t.Cleanup(release)
	w.old[0].send((node+1)%len(w.nodes), 2500, w.keyOn(0))
	<-held
	return release
}

func TestANodeAndAShardAnswerOnlyFromOneTimeline(t *testing.T) {
	t.Parallel()
	w := newTwins(newCluster(t, 3, 2), toyJob+"derive: {m: n + 1}\n")
	key := w.keyOn(1)
	local := keyedScan("toy", "k", key)
	local.Selection.Consistency = watershedv1.Consistency_CONSISTENCY_LOCAL
	rows := func(text string) string { return strings.ReplaceAll(text, "K", key) }

	// A node whose shard has heard of a switch before it has itself. It catches up, but can't take back columns that it has sent.
	readBehind := func(after int64) (string, error) {
		w.settle()
		leader, _ := w.leader()
		behind := (leader + 1) % len(w.nodes)
		release := w.holdBack(behind)
		defer release()
		w.give(leader, after, w.next[0])
		until(t, "the shard to be told", func(context.Context) error {
			st := w.nodes[behind].node.local.Get(1).State()
			if l := st.Lineage(st.Generation(w.next[0].id)); l.Timeline.Last().After != after {
				return errors.New("it is not")
			}
			return nil
		})
		got, _, err := w.read(t.Context(), behind, local, release)
		return got, err
	}
	if got, err := readBehind(2000); got != "" || status.Code(err) != codes.Unavailable {
		t.Errorf("after the columns of the first generation came %q, %v", got, err)
	}
	want := rows("1000 K 1 2 null toy-v1;2000 K 2 4 3 toy-v2;3000 K 2 4 3 toy-v2;")
	if got, err := readBehind(1000); got != want && !strings.Contains(fmt.Sprint(err), "can't determine which timeline") { // on a slow machine
		t.Errorf("a node that is behind answers %q, %v", got, err)
	}
	w.expectRows(0, local, want)

	// A shard that never hears of the next switch, since it takes what it has for later.
	r := w.nodes[0].node.env.Router
	stuck := &catalog.TellLineages{At: catalog.GenerationOf(1<<63, 1), Lineages: r.State(0).Catalog().Lineages()}
	until(t, "a tell", func(ctx context.Context) error { _, err := r.Propose(ctx, 1, stuck); return err })
	w.give(0, crdt.MinTime, w.next[0])
	until(t, "the shard to refuse", func(ctx context.Context) error {
		got, _, err := w.read(ctx, 0, local, nil)
		if strings.HasPrefix(got, rows("1000 K 2")) {
			t.Fatalf("a shard that is behind answers %q", got)
		}
		if !strings.Contains(fmt.Sprint(err), "has not yet received") {
			return fmt.Errorf("got %q, %v", got, err)
		}
		return nil
	})
}

func TestAWatchFollowsTheTimelineAndEndsWithIt(t *testing.T) {
	t.Parallel()
	w := newTwins(scattered(t, 2, 2), strings.Replace(toyJob, "s: sum(v)", "total: sum(v)", 1))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	watch := func(in *watershedv1.ScanRequest, values ...string) (stream watershedv1.StateService_WatchClient) {
		until(t, "a watch", func(context.Context) (err error) {
			if stream, err = watershedv1.NewStateServiceClient(w.conn(0)).Watch(ctx, &watershedv1.WatchRequest{Selection: in.GetSelection()}); err != nil {
				return err
			}
			if m, err := stream.Recv(); !slices.Equal(m.GetColumns().GetValues(), values) {
				return cmp.Or(err, fmt.Errorf("the columns are %v", m))
			}
			return nil
		})
		return stream
	}
	next := func(stream watershedv1.StateService_WatchClient, want string) {
		t.Helper()
		if m, err := stream.Recv(); err != nil || len(m.GetRows()) != 1 || shownRow(m.GetRows()[0]) != want {
			t.Fatalf("got %v, %v, want %s", m, err, want)
		}
	}
	var before []watershedv1.StateService_WatchClient
	for id := range keyspace.ShardID(2) { // one is here, and one elsewhere
		before = append(before, watch(keyedScan("toy", "k", w.keyOn(id)), "n", "s"))
	}
	alone := watch(keyedScan("toy-v1", "k", "d"), "n", "s")
	w.give(0, 2000, w.next[0])
	for _, stream := range before {
		if m, err := stream.Recv(); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "switched to another generation") {
			t.Fatalf("a watch of the earlier timeline gets %v, %v", m, err)
		}
	}
	after := watch(&watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy"}}, "n", "total")
	w.old[0].send(0, 2500, "d") // neither is in its generation's segment
	w.next[0].send(0, 1500, "c")
	next(alone, "3000 d 2 4 toy-v1")
	w.old[0].send(0, 1500, "a")
	next(after, "2000 a 2 null toy-v1")
	w.next[0].send(0, 2500, "b")
	next(after, "3000 b 3 6 toy-v2")
}

func TestTheEdgesOfAJobAreThoseOfItsSelectedRowsInAllGenerations(t *testing.T) {
	t.Parallel()
	w := newTwins(scattered(t, 2, 3), strings.Replace(toyJob, "s: sum(v)", "total: sum(v)", 1))
	edges := keyedScan("toy", "k", "a")
	edges.Selection.EdgesOnly = true
	for node := range w.nodes {
		w.expectRows(node, edges, "1000 a 1 2 toy-v1;3000 a 1 2 toy-v1;")
	}
	w.old[0].send(0, 3500, "b")
	w.expectSQL(w.prepareSQL("SELECT extract(epoch FROM max(window_end))::int FROM toy"), "[4]")
	w.expectSQL(w.prepareSQL("SELECT extract(epoch FROM max(window_end))::int FROM toy WHERE k = 'a'"), "[3]")
	w.expectSQL(w.prepareSQL("SELECT extract(epoch FROM max(window_end))::int FROM toy WHERE k > 'b'"), "[3]")
	w.give(0, 1000, w.next[0])
	w.expectRows(0, edges, "1000 a 1 null toy-v1;2000 a 2 4 toy-v2;3000 a 2 4 toy-v2;")
}
