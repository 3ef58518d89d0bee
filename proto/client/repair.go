package client

import (
	"context"

	"google.golang.org/grpc"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Repair compares a job's sinks with its rows, and writes what differs unless the request is a dry run. Differences are no error: they
// are in the answer, beside what could not be compared. progress, unless it is nil, is called a few times a second. The Client's
// patience bounds only the beginning.
func (c *Client) Repair(ctx context.Context, in *watershedv1.RepairRequest, progress func(*watershedv1.RepairResponse)) (*watershedv1.RepairResponse, error) {
	open := func(ctx context.Context, cc *grpc.ClientConn) (grpc.ServerStreamingClient[watershedv1.RepairResponse], error) {
		return watershedv1.NewLifecycleServiceClient(cc).Repair(ctx, in)
	}
	return untilLast(ctx, c, open, func(m *watershedv1.RepairResponse) bool {
		if progress != nil && !m.GetEnded() {
			progress(m)
		}
		return m.GetEnded()
	})
}
