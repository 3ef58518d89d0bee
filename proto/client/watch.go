package client

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/proto/subscriber"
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

	keys   *subscriber.Keys // nil unless it is a subscription
	synced func()
}

// Watch streams a row for each change from now on. It returns once a node has begun to answer. If the stream breaks, the
// watch continues at the next node that answers, until ctx ends, and gives all present rows, since any may have changed.
// Only Subscribe also retracts those that have vanished in between. Before it looks for that node, Next calls cut, if not nil,
// with the reason. The watch of a regional job continues only in its region.
func (c *Client) Watch(ctx context.Context, selection *watershedv1.Selection, cut func(error)) (*Watch, error) {
	return c.watch(ctx, selection, &Watch{cut: cut})
}

// SubscribeOptions are the options of Subscribe. Each may be nil.
type SubscribeOptions struct {
	// Cut is called as for Watch.
	Cut func(error)
	// Synced is called by Next when it has given all rows of the job: at first, and after each cut. For a consistent job it is also called
	// after later changes, and the rows up to each call are the job's result over one cut of its inputs.
	Synced func()
	// Memory bounds the keys that the watch remembers. Without it, they take about 130 bytes more than their length.
	Memory Memory
}

// Memory bounds the bytes that subscriptions hold together. Each may have half of Most. One that gets no more forgets its keys, and
// ends with RESOURCE_EXHAUSTED when it needs them.
type Memory interface {
	Take(bytes int64) error
	Give(bytes int64)
	Most() int64
}

// Subscribe is a Watch that begins with all rows. A caller that keeps the last row of each window and key, and removes those that are
// retracted, has the rows of a Scan. After a cut it gets all rows again, and retractions of those that have vanished. If it falls too far
// behind, the watch ends with RESOURCE_EXHAUSTED.
func (c *Client) Subscribe(ctx context.Context, selection *watershedv1.Selection, o SubscribeOptions) (*Watch, error) {
	return c.watch(ctx, selection, &Watch{cut: o.Cut, synced: o.Synced, keys: subscriber.New(o.Memory, nil)})
}

func (c *Client) watch(ctx context.Context, selection *watershedv1.Selection, w *Watch) (*Watch, error) {
	w.client = c
	w.ctx, w.cancel = context.WithCancel(ctx)
	w.request = &watershedv1.WatchRequest{Selection: &watershedv1.Selection{OmitPoints: true}, Snapshot: w.keys != nil} // a Watch shows rows alone
	proto.Merge(w.request, &watershedv1.WatchRequest{Selection: selection})
	opening, done := context.WithTimeout(w.ctx, c.o.patience)
	defer done()
	if err := w.find(opening); err != nil {
		w.Close()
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
		in := &watershedv1.WatchRequest{Selection: w.client.inRegion(w.request.GetSelection()), Snapshot: w.request.Snapshot, Resend: w.request.Resend}
		stream, err := watershedv1.NewStateServiceClient(cc).Watch(streaming, in)
		var first *watershedv1.WatchResponse
		if err == nil {
			w.stream = stream
			first, err = w.receive()
		}
		if err == nil && first.GetColumns() == nil {
			err = status.Error(codes.Internal, "protocol error: the node's response does not begin with the column list")
		}
		if err == nil {
			w.request.Selection.Region = cmp.Or(in.Selection.Region, first.GetColumns().GetRegion())
		}
		soon := slow.Stop()
		if !late() || !soon {
			err = context.DeadlineExceeded
		}
		if err == nil {
			err = w.take(first)
		}
		if err != nil {
			cancel()
		}
		return err
	})
}

func (w *Watch) receive() (*watershedv1.WatchResponse, error) {
	m, err := w.stream.Recv()
	return m, brokeOff(err)
}

// take takes a message, once the rows of the last one are given.
func (w *Watch) take(m *watershedv1.WatchResponse) error {
	if w.keys != nil {
		err := w.keys.Take(m)
		w.columns = cmp.Or(w.columns, w.keys.Columns())
		return err
	}
	w.columns, w.rows = cmp.Or(m.GetColumns(), w.columns), m.GetRows()
	return nil
}

// maxBatch bounds the rows that a subscription makes at once.
const maxBatch = 256

// fill takes the next rows of a subscription, or else the next message.
func (w *Watch) fill() error {
	if w.keys != nil {
		for row, err := range w.keys.Rows() {
			if err != nil {
				return err
			}
			w.columns, w.rows = w.keys.Columns(), append(w.rows, row)
			if len(w.rows) == maxBatch {
				break
			}
		}
		if len(w.rows) > 0 {
			return nil
		}
		if w.keys.Synced() && w.synced != nil {
			w.columns = w.keys.Columns()
			w.synced()
		}
	}
	m, err := w.receive()
	if err != nil {
		return err
	}
	return w.take(m)
}

// Columns returns the names of the rows' members. After a cut they may be others, if the job has switched to another generation.
func (w *Watch) Columns() *watershedv1.Columns { return w.columns }

// Next waits for a change and moves to it. It returns false when the context has ended or asking again is of no use, as
// when the job was deleted: Err tells which.
func (w *Watch) Next() bool {
	for w.err == nil && len(w.rows) == 0 {
		err := w.fill()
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
			w.request.Resend = w.keys == nil
			w.err = w.find(w.ctx)
		}
	}
	if w.err != nil {
		w.Close()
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
func (w *Watch) Close() {
	w.cancel()
	if w.keys != nil {
		w.keys.Close()
	}
}
