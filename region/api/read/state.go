package read

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// ScanWithin bounds a scan without a deadline: an answer that nobody reads keeps old data from being removed.
	ScanWithin = 10 * time.Minute
	// MaxGet bounds the rows of one Get.
	MaxGet = 10_000
	// maxGetBytes bounds their size, and leaves room for the shard's state.
	maxGetBytes = answer.MaxBytes / 2
)

// Get returns the rows of one key.
func (s *Server) Get(ctx context.Context, in *watershedv1.GetRequest) (out *watershedv1.GetResponse, err error) {
	by := completeBy(ctx, in.GetSelection().GetComplete())
	err = s.withQuery(ctx, &watershedv1.ScanRequest{Selection: in.GetSelection()}, func(q *query) (err error) {
		out, err = s.get(ctx, q, by)
		return err
	})
	return out, err
}

func (s *Server) get(ctx context.Context, q *query, by time.Time) (*watershedv1.GetResponse, error) {
	if q.sel.keys == nil {
		return nil, status.Errorf(codes.InvalidArgument, "Get requires a value for every key column of job %s: %q", q.sel.spec.Plan.Name,
			q.sel.spec.Public().Key)
	}
	if err := s.awaitComplete(ctx, q, by); err != nil {
		return nil, err
	}
	out := &watershedv1.GetResponse{Columns: s.columns(q), Complete: q.scan.GetSelection().GetComplete() != nil}
	held := s.gather()
	defer held.release()
	states, err := s.merge(ctx, q, func(e sortedRow) error {
		if len(out.Rows) == MaxGet {
			return status.Errorf(codes.ResourceExhausted, "the key has more than %d rows: narrow the range of windows, or use Scan", MaxGet)
		}
		if held.bytes+len(e.row) > maxGetBytes {
			return status.Errorf(codes.ResourceExhausted, "the key has more than %d MiB of rows: narrow the range of windows, or use Scan", maxGetBytes>>20)
		}
		if err := held.add(len(e.row)); err != nil {
			return err
		}
		row, err := e.message()
		out.Rows = append(out.Rows, row)
		return err
	})
	if err != nil {
		return nil, err
	}
	out.Shard = states[0]
	for _, state := range states { // a text may stand for several keys, and an earlier generation may have another key
		switch first := slices.IndexFunc(out.Rows, func(r *watershedv1.Row) bool { return r.GetShard() == state.GetShard() }); {
		case first == 0:
			out.Shard = state
		case first > 0:
			out.OtherShards = append(out.OtherShards, state)
		}
	}
	return out, nil
}

// Scan sends the selected rows in order, and then what they reflect.
func (s *Server) Scan(in *watershedv1.ScanRequest, stream watershedv1.StateService_ScanServer) error {
	ctx, cancel := context.WithTimeout(stream.Context(), ScanWithin)
	defer cancel()
	complete := in.GetSelection().GetComplete()
	by := completeBy(ctx, complete)
	var sent *watershedv1.Columns // before any shard is asked, so that the client knows that this node answers
	return s.withQuery(ctx, in, func(q *query) error {
		switch columns := s.columns(q); {
		case sent == nil:
			sent = columns
			first := &watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: columns}, Complete: complete != nil}
			if err := stream.Send(first); err != nil {
				return err
			}
		case !proto.Equal(columns, sent):
			return errBeginAgain
		}
		if err := s.awaitComplete(ctx, q, by); err != nil {
			return err
		}
		return s.scan(ctx, q, stream)
	})
}

// scan sends what follows the columns.
func (s *Server) scan(ctx context.Context, q *query, stream watershedv1.StateService_ScanServer) error {
	place, err := s.o.Readers.Admit(ctx, len(q.shards))
	if err != nil {
		return err
	}
	defer place.Release()
	var batch answer.Batch
	flush := func() error {
		if batch.Rows == 0 {
			return nil
		}
		rows := batch.Take()
		return place.Send(func() error {
			return stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Rows{Rows: rows}})
		})
	}
	held := s.gather()
	defer held.release()
	each, done := q.rank(held, func(e sortedRow) error {
		batch.AddRow(e.row)
		if batch.Rows < BatchRows && !batch.Full() {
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
	place.Release()
	return endScan(stream, states, q.scan.GetStreamStates())
}

// endScan sends what the rows reflect: in the summary, or one by one before it.
func endScan(stream watershedv1.StateService_ScanServer, states []*watershedv1.ShardState, oneByOne bool) error {
	summary := &watershedv1.ScanSummary{Shards: states}
	if oneByOne {
		summary.Shards = nil
		for _, state := range states {
			if err := stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Shard{Shard: state}}); err != nil {
				return err
			}
		}
	}
	return stream.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Summary{Summary: summary}})
}

// Shard answers another node of the region, which merges a scan, from a replica here.
func (s *Server) Shard(r *replica.Replica, in *regionv1.ReadRequest, stream regionv1.ShardService_ReadServer) error {
	ctx, cancel := context.WithTimeout(stream.Context(), ScanWithin)
	defer cancel()
	err := s.withQuery(ctx, in.GetScan(), func(q *query) error {
		if !q.sel.local {
			if err := s.prepareLinearizable(ctx, r, q, func() error { return r.LinearizableFor(ctx, router.TermProof(ctx)) }); err != nil {
				return err
			}
		}
		return s.readHere(ctx, r, q, func(p part) error {
			m := &regionv1.ReadResponse{State: p.state}
			for _, e := range p.rows {
				m.Rows, m.Keys = append(m.Rows, e.row), append(m.Keys, e.key)
			}
			return stream.Send(m)
		})
	})
	if err != nil {
		return err
	}
	return stream.Send(&regionv1.ReadResponse{End: true})
}
