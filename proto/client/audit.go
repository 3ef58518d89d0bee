package client

import (
	"context"
	"time"

	"google.golang.org/grpc"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Audit compares a job's cells in the answering region with those in every other region. Differences are no error: they are in
// the report, beside what could not be compared. progress, unless it is nil, is called about once a second. The Client's
// patience bounds only the beginning.
func (c *Client) Audit(ctx context.Context, in *watershedv1.AuditRequest, progress func(done, total int64)) (*watershedv1.AuditReport, error) {
	return c.audit(ctx, watershedv1.AuditServiceClient.Compare, in, progress)
}

// Recount is like Audit, but has each region compare the job's cells with its own logs, which it reads again.
func (c *Client) Recount(ctx context.Context, in *watershedv1.AuditRequest, progress func(done, total int64)) (*watershedv1.AuditReport, error) {
	return c.audit(ctx, watershedv1.AuditServiceClient.Recount, in, progress)
}

type (
	auditStream = grpc.ServerStreamingClient[watershedv1.AuditResponse]
	auditMethod func(watershedv1.AuditServiceClient, context.Context, *watershedv1.AuditRequest, ...grpc.CallOption) (auditStream, error)
)

func (c *Client) audit(ctx context.Context, method auditMethod, in *watershedv1.AuditRequest, progress func(done, total int64)) (*watershedv1.AuditReport, error) {
	open := func(ctx context.Context, cc *grpc.ClientConn) (auditStream, error) {
		return method(watershedv1.NewAuditServiceClient(cc), ctx, in)
	}
	last, err := untilLast(ctx, c, open, func(m *watershedv1.AuditResponse) bool {
		if progress != nil {
			progress(m.GetDone(), m.GetTotal())
		}
		return m.GetReport() != nil
	})
	return last.GetReport(), err
}

// untilLast opens a stream at a node that answers in time, and returns the message of which isLast is true.
func untilLast[M any](ctx context.Context, c *Client, open func(context.Context, *grpc.ClientConn) (grpc.ServerStreamingClient[M], error),
	isLast func(*M) bool) (*M, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	opening, cancel := context.WithTimeout(ctx, c.o.patience)
	defer cancel()
	var stream grpc.ServerStreamingClient[M]
	var m *M
	err := c.each(opening, func(_ context.Context, part time.Duration, cc *grpc.ClientConn) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		slow := time.AfterFunc(part, cancel)
		if stream, err = open(ctx, cc); err == nil {
			m, err = stream.Recv()
		}
		if !slow.Stop() {
			err = context.DeadlineExceeded
		}
		return err
	})
	for ; err == nil; m, err = stream.Recv() {
		if isLast(m) {
			_, _ = stream.Recv() // the end, so that the node does not count the call as cancelled
			return m, nil
		}
	}
	return nil, brokeOff(err)
}
