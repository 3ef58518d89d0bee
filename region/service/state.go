package service

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// scanWithin bounds a scan without a deadline: an answer that nobody reads keeps old data from being removed.
	scanWithin = 10 * time.Minute
	// MaxGet bounds the rows of one Get.
	MaxGet = 10_000
	// maxGetBytes bounds their size, and leaves room for the shard's state.
	maxGetBytes = maxAnswer / 2
)

// stateService serves reads of rows.
type stateService struct {
	watershedv1.UnsafeStateServiceServer
	*Server
}

// query is a checked scan.
type query struct {
	scan       *watershedv1.ScanRequest
	generation crdt.GenerationID
	sel        *selection
	shards     []keyspace.ShardID
	by         int // index of the value to rank by, if the scan asks for a top
}

func (s *Server) query(ctx context.Context, scan *watershedv1.ScanRequest) (*query, error) {
	g, err := s.generation(ctx, scan.GetSelection().GetJob())
	if err == nil {
		err = readable(g)
	}
	if err != nil {
		return nil, err
	}
	sel, err := newSelection(g.Job, scan.GetSelection())
	if err != nil {
		return nil, err
	}
	q := &query{scan: scan, generation: g.ID, sel: sel, shards: sel.shards(s.o.Router.Shards())}
	if scan.GetTop() == 0 {
		return q, nil
	}
	names := toColumns(g.Job).GetValues()
	q.by = slices.Index(names, scan.GetBy())
	if q.by < 0 {
		return nil, status.Errorf(codes.InvalidArgument, "%q is not a value of job %s, which has %q", scan.GetBy(), g.Job.Name, names)
	}
	if scan.GetTop() > MaxTop {
		return nil, status.Errorf(codes.InvalidArgument, "top is %d, the limit is %d", scan.GetTop(), MaxTop)
	}
	return q, nil
}

// rank puts a top before out if the scan asks for the greatest rows. done flushes it.
func (q *query) rank(out func(sortedRow) error) (each func(sortedRow) error, done func() error) {
	if q.scan.GetTop() == 0 {
		return out, func() error { return nil }
	}
	t := &topN{n: int(q.scan.GetTop()), by: q.by, out: out}
	return t.add, t.flush
}

// Get implements the service.
func (s stateService) Get(ctx context.Context, in *watershedv1.GetRequest) (*watershedv1.GetResponse, error) {
	q, err := s.query(ctx, &watershedv1.ScanRequest{Selection: in.GetSelection()})
	if err != nil {
		return nil, err
	}
	if q.sel.keys == nil {
		return nil, status.Errorf(codes.InvalidArgument, "Get needs every part of the key of job %s: %q", q.sel.job.Name,
			q.sel.job.KeyNames)
	}
	out := &watershedv1.GetResponse{Columns: toColumns(q.sel.job)}
	var size page
	states, err := s.merge(ctx, q, func(e sortedRow) error {
		if len(out.Rows) == MaxGet {
			return status.Errorf(codes.ResourceExhausted, "the key has more than %d rows: bound the windows, or scan", MaxGet)
		}
		if size.add(e.row); size.bytes > maxGetBytes {
			return status.Errorf(codes.ResourceExhausted, "the key has more than %d MiB of rows: bound the windows, or scan", maxGetBytes>>20)
		}
		out.Rows = append(out.Rows, e.row)
		return nil
	})
	if err != nil {
		return nil, err
	}
	out.Shard = states[0]
	for _, state := range states { // if a text may stand for several keys, take the one that exists
		if len(out.Rows) > 0 && state.GetShard() == out.Rows[0].GetShard() {
			out.Shard = state
		}
	}
	return out, nil
}

// Scan implements the service.
func (s stateService) Scan(in *watershedv1.ScanRequest, stream watershedv1.StateService_ScanServer) error {
	ctx, cancel := context.WithTimeout(stream.Context(), scanWithin)
	defer cancel()
	q, err := s.query(ctx, in)
	if err != nil {
		return err
	}
	err = stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: toColumns(q.sel.job)}})
	if err != nil {
		return err
	}
	var batch []*watershedv1.Row
	var size page
	flush := func() error {
		if len(batch) == 0 {
			return nil
		}
		rows := &watershedv1.Rows{Rows: batch}
		batch, size = nil, page{}
		return stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Rows{Rows: rows}})
	}
	each, done := q.rank(func(e sortedRow) error {
		batch = append(batch, e.row)
		if size.add(e.row); len(batch) < batchRows && !size.full() {
			return nil
		}
		return flush()
	})
	states, err := s.merge(ctx, q, each)
	for _, last := range [...]func() error{done, flush} {
		if err == nil {
			err = last()
		}
	}
	if err != nil {
		return err
	}
	return endScan(stream, states, in.GetStreamStates())
}

// endScan sends what the rows reflect: in the summary, or one by one before it.
func endScan(stream watershedv1.StateService_ScanServer, states []*watershedv1.ShardState, oneByOne bool) error {
	summary := &watershedv1.ScanSummary{Shards: states}
	if oneByOne && !mutant.On("states-in-the-summary") {
		summary.Shards = nil
		for _, state := range states {
			if err := stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Shard{Shard: state}}); err != nil {
				return err
			}
		}
	}
	return stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Summary{Summary: summary}})
}
