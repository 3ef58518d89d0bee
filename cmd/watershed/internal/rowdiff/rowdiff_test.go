package rowdiff

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// row returns one of the window of a second that ends at a second.
func row(end, key int64, values ...crdt.Value) *watershedv1.Row {
	return &watershedv1.Row{
		WindowStartMs: new(1000 * (end - 1)), WindowEndMs: new(1000 * end),
		Key: []*watershedv1.Value{apivalue.Of(crdt.Int(key))}, Values: lists.Map(values, apivalue.Of),
	}
}

// made is a scan of n rows, which are made as they are read.
type made struct {
	values []string
	n, at  int
	row    func(i int) *watershedv1.Row
	err    error
}

func listed(values []string, rows ...*watershedv1.Row) *made {
	return &made{values: values, n: len(rows), row: func(i int) *watershedv1.Row { return rows[i] }}
}

func (m *made) Columns() *watershedv1.Columns {
	return &watershedv1.Columns{Key: []string{"k"}, Values: m.values}
}
func (m *made) Next() bool            { m.at++; return m.at <= m.n }
func (m *made) Row() *watershedv1.Row { return m.row(m.at - 1) }
func (m *made) Err() error            { return m.err }

var (
	all      = Windows{crdt.MinTime, crdt.MinTime, crdt.MaxTime}
	one, two = crdt.Int(1), crdt.Int(2)
)

func TestRowsAreMatchedByWindowAndKeyAndComparedInCommonColumns(t *testing.T) {
	old := listed([]string{"gone", "n"}, row(1, 1, one, one), row(1, 2, one, one), row(2, 1, one, one), row(2, 2, one, one), row(3, 1, one, one))
	next := listed([]string{"n", "added"}, row(1, 1, crdt.Float(1), two), row(1, 3, one, two), row(2, 1, two, two), row(3, 1, crdt.Null(), two))
	r, err := Compare(old, next, all, 1)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(r.Equal, r.Differ, r.Windows, r.Columns, lists.Map(r.Samples, func(s Sample) Kind { return s.Kind }))
	if want := "1 map[changed:2 missing:2 new:1] 3 [{n 1 0 2}] [missing new changed]"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestAScanThatIsCutShortOrOutOfOrderIsNoDifference(t *testing.T) {
	cut := listed(nil, row(1, 1))
	cut.err = client.ErrCutShort
	if _, err := Compare(listed(nil, row(1, 1), row(1, 2)), cut, all, 1); !errors.Is(err, client.ErrCutShort) {
		t.Errorf("a scan that is cut short: %v", err)
	}
	if _, err := Compare(listed(nil, row(1, 2), row(1, 1)), listed(nil), all, 1); !errors.Is(err, ErrOrder) {
		t.Errorf("a scan that is out of order: %v", err)
	}
}

func TestMemoryDoesNotGrowWithTheRows(t *testing.T) {
	const rows = 200_000
	var held [2]runtime.MemStats
	old := &made{values: []string{"n"}, n: rows, row: func(i int) *watershedv1.Row {
		if i == 0 || i == rows-1 {
			runtime.GC()
			runtime.ReadMemStats(&held[min(i, 1)])
		}
		return row(1, int64(i), one)
	}}
	next := &made{values: []string{"n"}, n: rows, row: func(i int) *watershedv1.Row { return row(1, int64(i), two) }}
	r, err := Compare(old, next, all, 5)
	if grown := int64(held[1].HeapAlloc) - int64(held[0].HeapAlloc); err != nil || r.Differ[Changed] != rows || grown > 1<<20 {
		t.Errorf("%v differ, %v; memory has grown by %d bytes", r.Differ, err, grown)
	}
}

// node has two generations of the job j, with a row in each of the seconds 1 to 6. They differ in the seconds that are not compared.
type node struct {
	watershedv1.UnimplementedJobServiceServer
	watershedv1.UnimplementedStateServiceServer
	serving string
	key     string // of the second generation
	scanned atomic.Bool
}

func (n *node) Show(context.Context, *watershedv1.ShowJobRequest) (*watershedv1.ShowJobResponse, error) {
	return &watershedv1.ShowJobResponse{Job: &watershedv1.Job{Lineage: &watershedv1.Lineage{
		Job: "j", Generations: []*watershedv1.Generation{{Name: "j-v1", KeepUntilMs: 1}, {Name: "j-v2", StartMs: new(int64(1000))}, {Name: "j-v3"}},
		Timeline: []*watershedv1.Segment{{Generation: n.serving}},
	}}}, nil
}

// Scan answers for the first generation as if the second window expired just before its rows are read.
func (n *node) Scan(in *watershedv1.ScanRequest, out watershedv1.StateService_ScanServer) error {
	name := in.GetSelection().GetJob()
	if name == "j" {
		name = n.serving
	}
	columns := &watershedv1.Columns{Key: []string{n.key}}
	rows := []*watershedv1.Row{row(2, 1), row(3, 1), row(4, 1), row(5, 2), row(6, 2)}
	state := &watershedv1.ShardState{Timeline: []byte(name), HorizonMs: crdt.MinTime, WatermarkMs: 4500}
	if name == "j-v1" {
		columns.Key, rows, state.WatermarkMs = []string{"k"}, []*watershedv1.Row{row(3, 1), row(4, 1), row(5, 1), row(6, 1)}, 6000
		if in.GetSelection().EndsAfterMs == nil {
			n.scanned.Store(true)
		}
		if n.scanned.Load() {
			state.HorizonMs = 2000
		}
	}
	rows = lists.Filter(rows, func(r *watershedv1.Row) bool { return r.GetWindowStartMs() >= in.GetSelection().GetFromMs() })
	return errors.Join(
		out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: columns}}),
		out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Rows{Rows: &watershedv1.Rows{Rows: rows}}}),
		out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Summary{Summary: &watershedv1.ScanSummary{Shards: []*watershedv1.ShardState{state}}}}))
}

func (n *node) diff(t *testing.T, in Request) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	watershedv1.RegisterJobServiceServer(s, n)
	watershedv1.RegisterStateServiceServer(s, n)
	go s.Serve(l)
	defer s.Stop()
	c, err := client.New([]string{l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	d, err := Generations(t.Context(), c, in)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(d.Old.Name, ": ", d.Equal, " equal, ", d.Differ, d.Nothing)
}

func TestOnlyWindowsThatBothHoldAndHaveClosedAreCompared(t *testing.T) {
	for _, c := range []struct {
		serving, key string
		in           Request
		want         string
	}{
		{"j-v1", "k", Request{Old: "j", New: "j-v2"}, "j: 2 equal, map[]"},
		{"j-v2", "k", Request{Old: "j", New: "j-v2"}, "j-v1: 2 equal, map[]"},
		{"j-v2", "k", Request{Old: "j-v2", New: "j"}, "j-v2 and j are the same version"},
		{"j-v1", "k", Request{Old: "j", New: "j-v2", From: new(int64(4000))}, "j: 0 equal, map[]neither has a row"},
		{"j-v1", "id", Request{Old: "j", New: "j-v2"}, "j: 0 equal, map[]j has the key [k], and j-v2 has [id]"},
	} {
		if got := (&node{serving: c.serving, key: c.key}).diff(t, c.in); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
