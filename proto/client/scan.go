package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Scan streams the answer to a scan. It is not safe for concurrent use. It is closed once Next has returned false or Close
// was called.
type Scan struct {
	client  *Client
	session *Session
	job     string
	stream  watershedv1.StateService_ScanClient
	cancel  context.CancelFunc
	columns *watershedv1.Columns
	rows    []*watershedv1.Row
	row     *watershedv1.Row
	summary *watershedv1.ScanSummary
	err     error
	done    bool
}

// Scan asks for rows in the order (window end, window start, key) over all shards. It retries where that can help, and
// returns once the answer has begun. An answer that breaks off later is not retried, since the caller has already seen
// rows. ctx ends the scan. With the selection's Complete it waits for as long as the Client's patience, and then fails with
// ErrIncomplete.
func (c *Client) Scan(ctx context.Context, request *watershedv1.ScanRequest) (*Scan, error) {
	in := proto.CloneOf(request)
	selection := in.GetSelection()
	in.StreamStates = true
	out := &Scan{client: c, session: c.sessionOf(selection), job: request.GetSelection().GetJob()}
	opening, cancel := context.WithTimeout(ctx, c.o.patience)
	defer cancel()
	err := c.each(opening, func(_ context.Context, part time.Duration, cc *grpc.ClientConn) error {
		in.Selection = c.remembering(c.inRegion(selection))
		limitWait(opening, in.GetSelection().GetComplete())
		return markIncomplete(c.forgetIfPointless(selection, out.open(ctx, opening, part, in, cc)))
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// open starts a stream under ctx and reads its columns, within a part of the time, and the first rows or the summary,
// before opening ends.
func (s *Scan) open(ctx, opening context.Context, part time.Duration, in *watershedv1.ScanRequest, cc *grpc.ClientConn) error {
	ctx, s.cancel = context.WithCancel(ctx)
	late := context.AfterFunc(opening, s.cancel)
	slow := time.AfterFunc(part, s.cancel)
	err := s.begin(ctx, in, cc)
	inTime := slow.Stop()
	if err == nil && inTime {
		err = s.receive()
	}
	if !late() || !inTime {
		err = context.DeadlineExceeded
	}
	if err != nil {
		s.cancel()
	}
	return err
}

func (s *Scan) begin(ctx context.Context, in *watershedv1.ScanRequest, cc *grpc.ClientConn) (err error) {
	s.stream, err = watershedv1.NewStateServiceClient(cc).Scan(ctx, in)
	if err != nil {
		return err
	}
	first, err := s.stream.Recv()
	if err != nil {
		return brokeOff(err)
	}
	s.columns = first.GetColumns()
	if s.columns == nil {
		return status.Error(codes.Internal, "protocol error: the node's response does not begin with the column list")
	}
	if in.GetSelection().GetComplete() != nil && !first.GetComplete() {
		return errCantWait
	}
	return nil
}

// brokeOff is the error of a stream that has ended before it should.
func brokeOff(err error) error {
	if errors.Is(err, io.EOF) {
		return status.Error(codes.Unavailable, "the node closed the stream before its response was complete")
	}
	return err
}

// receive reads the next rows, or the shards' states and the summary.
func (s *Scan) receive() error {
	var states []*watershedv1.ShardState
	for len(states) <= maxSessionShards {
		m, err := s.stream.Recv()
		if err != nil {
			return brokeOff(err)
		}
		switch part := m.GetPart().(type) {
		case *watershedv1.ScanResponse_Rows:
			s.rows = part.Rows.GetRows()
			return nil
		case *watershedv1.ScanResponse_Shard:
			states = append(states, part.Shard)
		case *watershedv1.ScanResponse_Summary:
			s.summary = &watershedv1.ScanSummary{Shards: append(states, part.Summary.GetShards()...)}
			return s.session.see(seenAs(s.job, s.columns.GetRegion()), s.summary.GetShards()...)
		default:
			return status.Error(codes.Internal, "protocol error: the node's response to a scan has a message of an unexpected type; report this as a bug, with the versions of the client and the node")
		}
	}
	return status.Errorf(codes.Internal, "protocol error: the node's response describes more than %d shards, which is this client's limit; report this as a bug", maxSessionShards)
}

// Columns returns the names of the rows' members, and for a regional job whose rows they are.
func (s *Scan) Columns() *watershedv1.Columns { return s.columns }

// Next moves to the next row. It returns false at the end and after an error: Err tells which.
func (s *Scan) Next() bool {
	for len(s.rows) == 0 {
		if s.done || s.summary != nil {
			s.Close()
			return false
		}
		if err := s.receive(); err != nil {
			s.err = fmt.Errorf("%w: %w", ErrCutShort, inWords(err))
			s.Close()
			return false
		}
	}
	s.row, s.rows = s.rows[0], s.rows[1:]
	return true
}

// Row returns the row that Next moved to. It may be kept.
func (s *Scan) Row() *watershedv1.Row { return s.row }

// Err returns nil if Next has reached the end of the answer, and otherwise an error that wraps ErrCutShort.
func (s *Scan) Err() error { return s.err }

// Summary returns what the answer reflects, or nil before its end or if it was cut short.
func (s *Scan) Summary() *watershedv1.ScanSummary {
	if s.err != nil || !s.done {
		return nil
	}
	return s.summary
}

// Close ends the scan. It may be called at any time, and more than once.
func (s *Scan) Close() {
	s.done, s.rows = true, nil
	s.cancel()
}
