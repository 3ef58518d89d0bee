package client

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Watch is a stream of changed rows. It is used by one goroutine; Close ends it.
type Watch struct {
	client  *Client
	ctx     context.Context // the caller's: it bounds the whole watch
	request *watershedv1.WatchRequest
	stream  watershedv1.StateService_WatchClient
	cancel  context.CancelFunc
	columns *watershedv1.Columns
	rows    []*watershedv1.Row
	row     *watershedv1.Row
	cut     func(error)
	cuts    int
	err     error
}

// Watch streams a row for each change from now on. It returns once a node has begun to answer. If the stream breaks, the
// watch continues at the next node that answers, until ctx ends. Changes in between are missed. Before it looks for that
// node, Next calls cut, if not nil, with the reason. The watch of a regional job continues only in its region.
func (c *Client) Watch(ctx context.Context, selection *watershedv1.Selection, cut func(error)) (*Watch, error) {
	ctx, cancel := context.WithCancel(ctx)
	request := &watershedv1.WatchRequest{Selection: &watershedv1.Selection{OmitPoints: true}} // a Watch shows rows alone
	proto.Merge(request, &watershedv1.WatchRequest{Selection: selection})
	w := &Watch{client: c, ctx: ctx, cancel: cancel, cut: cut, request: request}
	opening, done := context.WithTimeout(ctx, c.o.patience)
	defer done()
	if err := w.find(opening); err != nil {
		cancel()
		return nil, err
	}
	return w, nil
}

// find makes a node answer, before opening ends.
func (w *Watch) find(opening context.Context) error {
	return w.client.each(opening, func(_ context.Context, part time.Duration, cc *grpc.ClientConn) error {
		streaming, cancel := context.WithCancel(w.ctx)
		slow := time.AfterFunc(part, cancel)
		late := context.AfterFunc(opening, cancel)
		in := &watershedv1.WatchRequest{Selection: w.client.inRegion(w.request.GetSelection())}
		stream, err := watershedv1.NewStateServiceClient(cc).Watch(streaming, in)
		if err == nil {
			w.stream = stream
			err = w.receive()
		}
		if err == nil && w.columns == nil {
			err = status.Error(codes.Internal, "protocol error: the node's response does not begin with the column list")
		}
		if err == nil {
			err = w.client.settleRegion(in.Selection, w.columns)
		}
		if err == nil {
			w.request.Selection.Region = cmp.Or(in.Selection.Region, w.columns.GetRegion())
		}
		soon := slow.Stop()
		if !late() || !soon {
			err = context.DeadlineExceeded
		}
		if err != nil {
			cancel()
		}
		return err
	})
}

func (w *Watch) receive() error {
	m, err := w.stream.Recv()
	if err != nil {
		return brokeOff(err)
	}
	if m.GetColumns() != nil {
		w.columns = m.GetColumns()
	}
	w.rows = m.GetRows()
	return nil
}

// Columns returns the names of the rows' members. After a cut they may be others, if the job has switched to another generation.
func (w *Watch) Columns() *watershedv1.Columns { return w.columns }

// Next waits for a change and moves to it. It returns false when the context has ended or asking again is of no use, as
// when the job was deleted: Err tells which.
func (w *Watch) Next() bool {
	for w.err == nil && len(w.rows) == 0 {
		err := w.receive()
		switch {
		case err == nil:
		case w.ctx.Err() != nil:
			w.err = w.ctx.Err()
		case !again(err):
			w.err = inWords(err)
		default:
			w.cuts++
			if w.cut != nil {
				w.cut(inWords(err))
			}
			w.err = w.find(w.ctx)
		}
	}
	if w.err != nil {
		w.cancel()
		return false
	}
	w.row, w.rows = w.rows[0], w.rows[1:]
	return true
}

// More reports whether Next will not wait.
func (w *Watch) More() bool { return len(w.rows) > 0 }

// Row returns the row that Next moved to. It may be kept.
func (w *Watch) Row() *watershedv1.Row { return w.row }

// Cuts returns how often the watch was interrupted so far.
func (w *Watch) Cuts() int { return w.cuts }

// Err returns why Next has returned false, which is the context's error if that has ended.
func (w *Watch) Err() error { return w.err }

// Close ends the watch. It may be called more than once.
func (w *Watch) Close() { w.cancel() }
