package remote

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// node has the job `rides`, and answers each read with all its rows. Tests in package region read real nodes.
type node struct {
	columns *watershedv1.Columns
	types   map[string]string
	view    string // its name in SQL, if that is another
	rows    []*watershedv1.Row
	older   bool  // it lists no columns
	cut     bool  // its streams lack their last message
	refusal error // of Get
	missing []string
	lineage *watershedv1.Lineage
	edits   byte     // of its timeline: one more after each Get, unless it is 0
	asked   []string // its reads so far
	scan    context.Context
}

func values(list ...crdt.Value) []*watershedv1.Value { return lists.Map(list, apivalue.Of) }

func types(kinds ...watershedv1.ColumnType_Kind) []*watershedv1.ColumnType {
	return lists.Map(kinds, func(k watershedv1.ColumnType_Kind) *watershedv1.ColumnType { return &watershedv1.ColumnType{Kind: k} })
}

func newNode() *node {
	return &node{
		columns: &watershedv1.Columns{
			Key: []string{"city", "zone"}, KeyTypes: types(watershedv1.ColumnType_KIND_TEXT, watershedv1.ColumnType_KIND_ANY),
			Values: []string{"fares", "mean"}, ValueTypes: types(watershedv1.ColumnType_KIND_NUMBER, watershedv1.ColumnType_KIND_FLOAT),
		},
		rows: []*watershedv1.Row{
			{WindowStartMs: new(int64(0)), WindowEndMs: new(int64(1000)), Key: values(crdt.Text("Basel"), crdt.Int(7)), Values: values(crdt.Float(0.1), crdt.Int(3)), Revision: 2},
			{WindowStartMs: new(int64(1000)), WindowEndMs: new(int64(2000)), Key: values(crdt.Text("Bern"), crdt.Null()), Values: values(crdt.Big("18446744073709551616"), crdt.Null()), Complete: true},
		},
	}
}

func (n *node) note(call string, s *watershedv1.Selection) {
	for _, f := range s.GetKey() {
		v, _ := apivalue.Read(f.GetValue())
		call += fmt.Sprintf(" %s%s%s", f.GetName(), map[bool]string{true: "=", false: "~"}[f.GetExact()], v.AppendJSON(nil))
	}
	for i, ms := range []*int64{s.FromMs, s.ToMs, s.EndsAfterMs} {
		if ms != nil {
			call += fmt.Sprint(" ", []string{"from", "to", "after"}[i], " ", *ms)
		}
	}
	if s.LeastKey != nil || s.GreatestKey != nil {
		call += fmt.Sprintf(" keys %q to %q", s.GetLeastKey().GetText(), s.GetGreatestKey().GetText())
	}
	n.asked = append(n.asked, call)
}

func (n *node) Invoke(_ context.Context, _ string, in, out any, _ ...grpc.CallOption) error {
	switch out := out.(type) {
	case *watershedv1.ListJobsResponse:
		out.Jobs = []*watershedv1.Job{{Name: "clean", Pipe: true}, {Name: "folding"}, {Name: "rides", Lineage: n.lineage, Types: n.types, FromSql: n.view != "", ViewName: n.view}}
		if !n.older {
			out.Jobs[2].Columns = proto.CloneOf(n.columns)
		}
	case *watershedv1.ListTablesResponse:
		out.Tables = []*watershedv1.Table{{Name: "rides", Type: "register"}, {Name: "visits", Type: "counter"}}
	case *watershedv1.GetValueResponse:
		out.Value = &watershedv1.TableValue{Key: in.(*watershedv1.GetValueRequest).GetKey(), Kind: &watershedv1.TableValue_Count{Count: apivalue.Of(crdt.Int(0))}}
	case *watershedv1.GetResponse:
		n.note("get", in.(*watershedv1.GetRequest).GetSelection())
		out.Columns, out.Rows, out.Shard = n.columns, n.rows, &watershedv1.ShardState{Missing: n.missing, Timeline: []byte{n.edits}}
		if want := in.(*watershedv1.GetRequest).GetSelection().GetTimeline(); want != nil && want[0] != n.edits {
			return status.Error(codes.Aborted, "another timeline")
		}
		if n.edits > 0 {
			n.edits++
		}
		return n.refusal
	}
	return nil
}

func (n *node) NewStream(ctx context.Context, _ *grpc.StreamDesc, _ string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	n.scan = ctx
	return &stream{node: n, end: io.EOF}, nil
}

type stream struct {
	grpc.ClientStream
	node *node
	left []proto.Message
	end  error
}

func (s *stream) Header() (metadata.MD, error) { return nil, nil }
func (s *stream) CloseSend() error             { return nil }

func (s *stream) SendMsg(in any) error {
	n := s.node
	switch scan, ofJob := in.(*watershedv1.ScanRequest); {
	case !ofJob:
		value := &watershedv1.TableValue{Key: apivalue.Of(crdt.Int(1)), Kind: &watershedv1.TableValue_Bytes{Bytes: []byte("a\xff")}}
		s.left = []proto.Message{&watershedv1.ScanTableResponse{Values: []*watershedv1.TableValue{value}}, &watershedv1.ScanTableResponse{End: true}}
	case scan.GetSelection().GetJob() == "folding":
		s.end = status.Error(codes.FailedPrecondition, "job folding has a fold")
		return nil
	default:
		n.note("scan", scan.GetSelection())
		summary := &watershedv1.ScanSummary{Shards: []*watershedv1.ShardState{{Missing: n.missing}, {Missing: n.missing}}}
		s.left = []proto.Message{
			&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: n.columns}},
			&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Rows{Rows: &watershedv1.Rows{Rows: n.rows}}},
			&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Summary{Summary: summary}},
		}
	}
	if n.cut {
		s.left = s.left[:len(s.left)-1]
	}
	return nil
}

func (s *stream) RecvMsg(out any) error {
	if len(s.left) == 0 {
		return s.end
	}
	proto.Merge(out.(proto.Message), s.left[0])
	s.left = s.left[1:]
	return nil
}

func prepare(n *node, text string) (*query.Query, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	return query.Prepare(context.Background(), New(n), statements[0].(*sql.Select), nil)
}

// run returns the rows of a query as JSON, its notices and its error, in their order.
func run(q *query.Query, err error) string {
	if err != nil {
		return err.Error()
	}
	var out []string
	for row, err := range q.Rows(context.Background(), query.Session{Notice: func(text string) { out = append(out, text) }}, nil) {
		if err != nil {
			return strings.Join(append(out, err.Error()), " ")
		}
		out = append(out, string(crdt.ListOf(row...).AppendJSON(nil)))
	}
	return strings.Join(out, " ")
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestAJobHasTheColumnsOfThePostgreSQLSink(t *testing.T) {
	n := newNode()
	expect(t, run(prepare(n, `SELECT * FROM rides`)), `["1970-01-01T00:00:00.000Z","1970-01-01T00:00:01.000Z","Basel","7",0.1,3,2,false] `+
		`["1970-01-01T00:00:01.000Z","1970-01-01T00:00:02.000Z","Bern",null,18446744073709551616,null,0,true]`)
	expect(t, run(prepare(n, `SELECT fares + 0.2, mean / 2 FROM rides`)), `[0.3,1.5] [18446744073709551616.2,null]`)
	expect(t, run(prepare(n, `SELECT sum(fares) FROM rides`)), `[18446744073709551616.1]`)
}

func TestTheKeysOfAQueryAreReadFromOneTimeline(t *testing.T) {
	n := newNode()
	n.edits = 1
	expect(t, run(prepare(n, `SELECT count(*) FROM rides WHERE city IN ('Basel', 'Bern') AND zone = 'x'`)), "has switched to another version")
}

func TestTheServingGenerationIsARelationOnceTheJobHasHadAnother(t *testing.T) {
	n := newNode()
	first := []*watershedv1.Generation{{Name: "rides-v1"}}
	n.lineage = &watershedv1.Lineage{Job: "rides", Generations: first, Timeline: []*watershedv1.Segment{{Generation: "rides-v1"}}}
	if _, err := prepare(n, `SELECT count(*) FROM rides_v1`); err == nil {
		t.Error("a job that was never replayed has two relations")
	}
	n.lineage.Generations = append(first, &watershedv1.Generation{Name: "rides-v2"})
	expect(t, run(prepare(n, `SELECT count(*) FROM rides_v1`)), "[2]")
}

func TestWhatHasNoRowsSaysSo(t *testing.T) {
	expect(t, run(prepare(newNode(), `SELECT * FROM clean`)), "clean is a pipe")
	expect(t, run(prepare(newNode(), `SELECT * FROM folding`)), "job folding has a fold")
}

func TestATableWithTheNameOfAJobIsStillFound(t *testing.T) {
	expect(t, run(prepare(newNode(), `SELECT * FROM rides_table`)), `["1","\\x61ff"]`)
}

func TestACounterThatWasNeverWrittenHasNoRow(t *testing.T) {
	expect(t, run(prepare(newNode(), `SELECT count(*) FROM visits WHERE key = 'a'`)), `[0]`)
}

func TestANodeOfAnOlderBuildIsReadWithoutTypes(t *testing.T) {
	n := newNode()
	n.older, n.columns.KeyTypes, n.columns.ValueTypes = true, nil, nil
	expect(t, run(prepare(n, `SELECT zone, fares * 2 FROM rides WHERE city = 'Basel' AND mean > 2`)), `["7",0.2]`)
}

func TestConditionsOnKeyAndWindowReachTheNode(t *testing.T) {
	for where, want := range map[string]string{
		`city = 'Basel' AND zone = 'north'`:                      `get city="Basel" zone="north"`,
		`city IN ('b', 'a', 'b') AND zone = '07'`:                `get city="a" zone="07"; get city="b" zone="07"`,
		`city BETWEEN 'a' AND 'c'`:                               `scan keys "a" to "c"`,
		`city > 'a'`:                                             `scan keys "a" to ""`,
		`city = 'a' AND zone IN ('7', 'true')`:                   `get city="a" zone="7"; get city="a" zone=7; get city="a" zone="true"; get city="a" zone=true`,
		`city = 'a' AND zone = '18446744073709551617'`:           `get city="a" zone="18446744073709551617"; get city="a" zone=18446744073709551617`,
		`zone = '1.5'`:                                           `scan zone~"1.5"`,
		`city = 'a' AND zone > '7'`:                              `scan city="a"`,
		`city IN ('a', 'b') OR zone = '7'`:                       `scan`,
		`city = 'a' AND zone = NULL`:                             ``,
		`window_start = '1970-01-01 00:00:01'`:                   `scan from 1000 to 1001`,
		`window_end BETWEEN to_timestamp(1) AND to_timestamp(2)`: `scan to 2000 after 999`,
	} {
		n := newNode()
		if answer := run(prepare(n, `SELECT 1 FROM rides WHERE `+where)); strings.Trim(answer, "[1] ") != "" {
			t.Errorf("%s: %s", where, answer)
		}
		if got := strings.Join(n.asked, "; "); got != want {
			t.Errorf("%s\n got %s\nwant %s", where, got, want)
		}
	}
}

func TestAKeyWithTooManyRowsForOneAnswerIsScanned(t *testing.T) {
	n := newNode()
	n.refusal, n.rows[0].Key = status.Error(codes.ResourceExhausted, "too many"), values(crdt.Text("Basel"), crdt.Text("north"))
	expect(t, run(prepare(n, `SELECT revision FROM rides WHERE city = 'Basel' AND zone = 'north'`)), `[2]`)
}

func TestAStreamThatIsCutShortIsAnError(t *testing.T) {
	n := newNode()
	n.cut = true
	for _, from := range []string{"rides", "rides_table"} {
		expect(t, run(prepare(n, `SELECT count(*) FROM `+from)), "ended before its last row")
	}
}

func TestAJobWithOtherColumnsFailsAPreparedQuery(t *testing.T) {
	for _, change := range []func(*watershedv1.Columns){
		func(c *watershedv1.Columns) { c.Values = []string{"mean", "fares"} },
		func(c *watershedv1.Columns) { c.ValueTypes[0].Kind = watershedv1.ColumnType_KIND_INT },
	} {
		for _, where := range []string{"true", "city = 'Basel' AND zone = '7'"} {
			n := newNode()
			q, err := prepare(n, `SELECT fares FROM rides WHERE `+where)
			change(n.columns)
			expect(t, run(q, err), "rides has other columns")
		}
	}
}

func TestARegionThatIsCutOffGivesOneNotice(t *testing.T) {
	for _, tail := range []string{"", "LIMIT 1", "WHERE city = 'Basel' AND zone = '7'"} {
		n := newNode()
		n.missing = []string{"asia", "europe"}
		if got := run(prepare(n, `SELECT 1 FROM rides `+tail)); strings.Count(got, "cut off from asia, europe:") != 1 {
			t.Errorf("%s: %s", tail, got)
		}
	}
}

func TestLimitEndsTheStream(t *testing.T) {
	n := newNode()
	if got := run(prepare(n, `SELECT city FROM rides LIMIT 1`)); got != `["Basel"]` || n.scan.Err() == nil {
		t.Errorf("got %s, and the stream's context has the error %v", got, n.scan.Err())
	}
}

// BenchmarkOneKey measures what a prepared query adds to its Get.
func BenchmarkOneKey(b *testing.B) {
	n := newNode()
	q, err := prepare(n, `SELECT * FROM rides WHERE city = $1 AND zone = $2 AND window_start > now() - interval '1 hour'`)
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		n.asked = nil
		for _, err := range q.Rows(b.Context(), query.Session{}, []crdt.Value{crdt.Text("Basel"), crdt.Text("north")}) {
			if err != nil {
				b.Fatal(err)
			}
		}
	}
}
