package console

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const faresFile = `name: fares
sources: [{topic: rides, format: json, time: ts, key: [city], aggregates: {n: count()}}]
window: {tumbling: 1m}
emit: {sinks: [{kafka: {topic: fares-out}}]}
`

// jobAPI is a fake that runs the job fares, whose watermark is at 100 minutes, and scans its rows.
type jobAPI struct {
	*fake
	job  *watershedv1.Job
	fold *watershedv1.FoldState
	rows int                          // how many it has
	row  func(i int) *watershedv1.Row // in the order of a scan
	sent int                          // rows
}

func newJobAPI(t *testing.T) *jobAPI {
	a := &jobAPI{fake: newFake(t), job: &watershedv1.Job{
		Name: "fares", State: "running", File: []byte(faresFile), Columns: &watershedv1.Columns{Key: []string{"city"}, Values: []string{"n"}},
	}}
	a.answer("OverviewService/Caller", &watershedv1.CallerResponse{Methods: []string{watershedv1.JobService_Apply_FullMethodName,
		watershedv1.PipeService_Apply_FullMethodName, pauseJob.method, switchJob.method}})
	a.handle("JobService/Show", func(proto.Message) (proto.Message, error) {
		return &watershedv1.ShowJobResponse{Job: a.job, Shards: []*watershedv1.ShardState{{WatermarkMs: 100 * 60_000, Fold: a.fold}}}, nil
	})
	a.handle("JobService/List", func(proto.Message) (proto.Message, error) {
		return &watershedv1.ListJobsResponse{Jobs: []*watershedv1.Job{a.job}}, nil
	})
	a.answer("OverviewService/Overview", &watershedv1.OverviewResponse{})
	a.answer("TableService/List", &watershedv1.ListTablesResponse{})
	a.answer("JobService/Validate", &watershedv1.ValidateJobResponse{})
	a.answer("PipeService/Validate", &watershedv1.ValidateJobResponse{})
	a.answer("LifecycleService/SetRate", &watershedv1.SetRateResponse{})
	a.answer("LifecycleService/Switch", &watershedv1.SwitchResponse{})
	a.console = New(Node{Deployment: "rides", Region: "east", ID: "east-1"}, func(r *http.Request) (context.Context, grpc.ClientConnInterface, error) {
		return r.Context(), a, nil
	})
	return a
}

// fareRow returns the row of a city in the window that ends at a minute.
func fareRow(minute int, city string, values ...crdt.Value) *watershedv1.Row {
	row := &watershedv1.Row{WindowStartMs: new(int64(minute-1) * 60_000), WindowEndMs: new(int64(minute) * 60_000),
		Key: []*watershedv1.Value{apivalue.Of(crdt.Text(city))}, Complete: minute <= 100}
	for _, v := range values {
		row.Values = append(row.Values, apivalue.Of(v))
	}
	return row
}

func (a *jobAPI) NewStream(_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != watershedv1.StateService_Scan_FullMethodName {
		return nil, status.Error(codes.Unimplemented, method)
	}
	return &fareScan{api: a, next: -1}, nil
}

// fareScan sends columns, rows one by one, and a summary.
type fareScan struct {
	grpc.ClientStream
	api  *jobAPI
	sel  *watershedv1.Selection
	next int
}

func (s *fareScan) Header() (metadata.MD, error) { return nil, nil }
func (s *fareScan) CloseSend() error             { return nil }

func (s *fareScan) SendMsg(m any) error {
	s.sel = m.(*watershedv1.ScanRequest).GetSelection()
	return nil
}

func (s *fareScan) RecvMsg(m any) error {
	out, a := m.(*watershedv1.ScanResponse), s.api
	for out.Part == nil {
		switch i := s.next; {
		case i < 0:
			out.Part = &watershedv1.ScanResponse_Columns{Columns: a.job.Columns}
		case i == a.rows:
			out.Part = &watershedv1.ScanResponse_Summary{Summary: &watershedv1.ScanSummary{}}
		case i > a.rows:
			return io.EOF
		default:
			row := a.row(i)
			other := func(f *watershedv1.KeyFilter) bool { return f.GetValue().GetText() != row.Key[0].GetText() }
			if (s.sel.EndsAfterMs == nil || row.GetWindowEndMs() > s.sel.GetEndsAfterMs()) && !slices.ContainsFunc(s.sel.GetKey(), other) {
				out.Part = &watershedv1.ScanResponse_Rows{Rows: &watershedv1.Rows{Rows: []*watershedv1.Row{row}}}
				a.mu.Lock()
				a.sent++
				a.mu.Unlock()
			}
		}
		s.next++
	}
	return nil
}

// markup is a reply with checks of its main part.
type markup struct {
	reply
	t testing.TB
}

// request returns a page that must come with a status. A form, as pairs of name and value, makes it a POST.
func (a *jobAPI) request(code int, path string, form ...string) markup {
	a.t.Helper()
	m, values := markup{t: a.t}, url.Values{}
	for pair := range slices.Chunk(form, 2) {
		values.Set(pair[0], pair[1])
	}
	if form == nil {
		m.reply = a.get(path)
	} else {
		m.reply = a.post(path, values)
	}
	m.expect(a.t, code, "main")
	return m
}

func (a *jobAPI) page(path string, form ...string) markup {
	a.t.Helper()
	return a.request(http.StatusOK, path, form...)
}

func (m markup) says(texts ...string) markup {
	m.t.Helper()
	m.expect(m.t, m.StatusCode, "main", texts...)
	return m
}

func (m markup) lacks(texts ...string) markup {
	m.t.Helper()
	for _, unwanted := range texts {
		if strings.Contains(m.text("main"), unwanted) {
			m.t.Errorf("the page says %q", unwanted)
		}
	}
	return m
}

func (m markup) within(bytes int) markup {
	m.t.Helper()
	if len(m.html) > bytes {
		m.t.Errorf("the page has %d bytes, want at most %d", len(m.html), bytes)
	}
	return m
}
