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
	ctx, end := context.WithCancel(ctx)
	defer end()
	opening, cancel := context.WithTimeout(ctx, c.o.patience)
	defer cancel()
	var stream auditStream
	var m *watershedv1.AuditResponse
	err := c.each(opening, func(_ context.Context, part time.Duration, cc *grpc.ClientConn) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		slow := time.AfterFunc(part, cancel)
		if stream, err = method(watershedv1.NewAuditServiceClient(cc), ctx, in); err == nil {
			m, err = stream.Recv()
		}
		if !slow.Stop() {
			err = context.DeadlineExceeded
		}
		return err
	})
	for ; err == nil; m, err = stream.Recv() {
		if progress != nil {
			progress(m.GetDone(), m.GetTotal())
		}
		if m.GetReport() != nil {
			_, _ = stream.Recv() // the end, so that the node does not count the call as cancelled
			return m.GetReport(), nil
		}
	}
	return nil, brokeOff(err)
}
