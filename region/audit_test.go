package region

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/proto/client"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

func (c *cluster) auditClient() *client.Client {
	c.t.Helper()
	out, err := client.New([]string{c.config.Nodes[0].GRPC}, client.WithPatience(patience))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { out.Close() })
	return out
}

var hashes = regexp.MustCompile(`, (hash|chain) [0-9a-f]+`)

// findings returns a report as lines, without its hashes.
func findings(r *watershedv1.AuditReport) []string {
	lines := []string{fmt.Sprintf("%d cells, %d sources", r.GetCells(), r.GetSources())}
	for _, d := range r.GetDifferences() {
		line := fmt.Sprintf("%s shard %d of %s [%d, %d) %s%s", d.Generation, d.Shard, d.Origin, d.GetWindowStartMs(), d.GetWindowEndMs(), d.Key, d.Source)
		for _, v := range d.Values {
			line += fmt.Sprintf("; %s: %s", v.Holder, hashes.ReplaceAllString(v.Value, ""))
		}
		lines = append(lines, line)
	}
	for _, g := range r.GetGaps() {
		lines = append(lines, fmt.Sprintf("not against %s, by %d: %s", g.Against, g.GetEndsByMs(), g.Reason))
	}
	return lines
}

type auditCall func(context.Context, *watershedv1.AuditRequest, func(done, total int64)) (*watershedv1.AuditReport, error)

// awaitFindings repeats an audit until it finds what is wanted.
func awaitFindings(t *testing.T, call auditCall, in *watershedv1.AuditRequest, want ...string) {
	t.Helper()
	until(t, "audit", func(ctx context.Context) error {
		report, err := call(ctx, in, nil)
		if got := findings(report); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		return err
	})
}

// awaitAtLeast waits until a metric has reached a value, over all nodes.
func awaitAtLeast(t *testing.T, cs []*cluster, name string, want float64, labels ...string) {
	t.Helper()
	until(t, name, func(context.Context) error {
		if got, _ := sum(t, cs, name, labels...); got < want {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// changeLastByte changes the last cell in a stopped node's store of a shard, beneath the store's checksums.
func (c *cluster) changeLastByte(node, shard int) {
	c.t.Helper()
	dirs, _ := filepath.Glob(filepath.Join(datadir.Shard(filepath.Join(c.dir, c.config.Nodes[node].ID), shard), "data-*"))
	if len(dirs) != 1 {
		c.t.Fatalf("the store's folders: %v", dirs)
	}
	db, err := pebble.Open(dirs[0], &pebble.Options{Merger: &pebble.Merger{Name: "watershed.cell.v1", Merge: pebble.DefaultMerger.Merge}})
	if err != nil {
		c.t.Fatal(err)
	}
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte("d"), UpperBound: []byte("e")})
	if err != nil || !it.Last() {
		c.t.Fatalf("the store has no cell: %v", err)
	}
	key, value := bytes.Clone(it.Key()), bytes.Clone(it.Value())
	value[len(value)-1] += 2 // the sum rises by 1
	if err := errors.Join(it.Close(), db.Set(key, value, pebble.Sync), db.Flush(), db.Close()); err != nil {
		c.t.Fatal(err)
	}
}

// sharedLog is a log that several goroutines write.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestAChangedByteIsFoundByAnAuditAndByTheNodes(t *testing.T) {
	t.Parallel()
	logged := &sharedLog{}
	cs := newClustersWith(t, 1, 2, func(o *Options) {
		o.AuditEvery, o.Logger = 200*time.Millisecond, hclog.New(&hclog.LoggerOptions{Output: logged, Level: hclog.Error})
	}, "a", "b")
	a, b, toy := cs[0], cs[1], &watershedv1.AuditRequest{Name: "toy"}
	f := a.feed(a.apply(0, toyJob).GetJob().GetGeneration(), 0)
	f.send(0, 500, "x", "y", "z")
	f.send(0, 1500, "x", "x")
	audit := a.auditClient().Audit
	awaitFindings(t, audit, toy, "4 cells, 0 sources")
	awaitFindings(t, audit, &watershedv1.AuditRequest{Name: "toy-v1", FromMs: new(int64(1))}, "1 cells, 0 sources")
	awaitFindings(t, audit, &watershedv1.AuditRequest{Name: "toy", ToMs: new(int64(1000))}, "3 cells, 0 sources")
	if _, err := audit(t.Context(), &watershedv1.AuditRequest{Name: "toy-v2"}, nil); status.Code(err) != codes.NotFound {
		t.Errorf("an unknown generation: %v", err)
	}
	awaitAtLeast(t, cs, "watershed_audit_cells_total", 8)
	if n, _ := sum(t, cs, "watershed_audit_differences_total"); n != 0 {
		t.Fatalf("%v differences among equal copies: %s", n, logged)
	}

	shard := keyspace.ShardOf(crdt.Text("x").AppendKey(nil), 2)
	b.stop(0)
	if report, err := audit(t.Context(), toy, nil); err != nil || report.Cells != 0 || len(report.Gaps) == 0 || report.Gaps[0].Against != "b" {
		t.Errorf("without the other region: %v, %v", report, err)
	}
	b.changeLastByte(0, int(shard))
	b.start(0, Listeners{})
	awaitFindings(t, audit, toy, "3 cells, 0 sources",
		fmt.Sprintf(`toy shard %d of a [1000, 2000) {"k":"x"}; a/n0: n=2 s=4 (records 2); b/n0: n=2 s=5 (records 2)`, shard))
	awaitAtLeast(t, cs, "watershed_audit_differing", 2, "job_name=toy", fmt.Sprintf("shard=%d", shard))
	awaitAtLeast(t, cs, "watershed_audit_differences_total", 2)
	want := fmt.Sprintf(`regions differ: job=toy window=1970-01-01T00:00:01Z/1970-01-01T00:00:02Z shard=%d origin=a other=b/n0`+"\n", shard)
	if got := logged.String(); !strings.Contains(got, want) {
		t.Errorf("the log lacks %s:\n%s", want, got)
	}
}

func TestNodesFindAChangedByteBeyondWhatOneVisitReads(t *testing.T) {
	t.Parallel()
	cs := newClustersWith(t, 1, 1, func(o *Options) { o.AuditEvery = 200 * time.Millisecond }, "a", "b")
	a, b := cs[0], cs[1]
	f := a.feed(a.apply(0, toyJob).GetJob().GetGeneration(), 0)
	var keys []string
	for i := range 100 {
		keys = append(keys, fmt.Sprintf("%010000d", i))
	}
	for window := range int64(6) { // a megabyte each
		f.send(0, 1000*window, keys...)
	}
	awaitFindings(t, a.auditClient().Audit, &watershedv1.AuditRequest{Name: "toy"}, "600 cells, 0 sources")
	b.stop(0)
	b.changeLastByte(0, 0)
	b.start(0, Listeners{})
	awaitAtLeast(t, cs, "watershed_audit_differing", 1)
}

// Under load this is what makes open and global windows comparable.
func TestACopyMovesToPointsThatItHasPassedSinceItWasOpened(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	id := c.apply(0, toyJob).GetJob().GetGeneration()
	f := c.feed(id, 0)
	f.send(0, 500, "x")
	open := func() func(*peerv1.DigestRequest) *peerv1.DigestResponse {
		stream, err := peerv1.NewPeerServiceClient(c.conn(0)).Digest(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return func(in *peerv1.DigestRequest) *peerv1.DigestResponse {
			t.Helper()
			err := stream.Send(in)
			out, failed := stream.Recv()
			if err != nil || failed != nil {
				t.Fatal(err, failed)
			}
			return out
		}
	}
	first := &peerv1.DigestRequest{Hello: workflow.HelloOf(c.config, "a"), Generation: id, Origin: "a"}
	behind, between, ahead := open(), open(), open()
	early := behind(first).Points
	f.send(0, 500, "x")
	points := between(first).Points
	f.send(0, 500, "x")
	f.send(0, 500, "x")
	ahead(first)

	if got := behind(&peerv1.DigestRequest{Meet: points}).Points; !bytes.Equal(got, points) {
		t.Error("the copy that was behind stands elsewhere")
	}
	page := &peerv1.DigestRequest{Page: &peerv1.DigestPage{Above: crdt.MinTime, Through: crdt.MaxTime, Cells: 1}}
	if got := behind(page).Value; !strings.HasPrefix(got, "n=2 ") {
		t.Errorf("it holds %s", got)
	}

	theirs, _ := crdt.DecodeFrontier(early)
	passed := func() crdt.Frontier {
		out, _ := crdt.DecodeFrontier(ahead(&peerv1.DigestRequest{Meet: crdt.AppendFrontier(nil, theirs)}).Passed)
		return out
	}
	if got := passed(); !maps.Equal(got, crdt.Frontier{f.source: theirs[f.source]}) {
		t.Errorf("the copy that is ahead has passed %v", got)
	}
	forked := theirs[f.source]
	forked.Chain[0]++
	theirs[f.source] = forked
	if len(passed()) > 0 {
		t.Error("it has passed a point of another history")
	}
}
