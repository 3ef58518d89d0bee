package client

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Get returns the rows of one key. The selection must give every part of the key, except a select's `row`. With a session the answer reflects at
// least what was seen of that shard before. With the selection's Complete it waits for as long as the Client's patience, and then fails
// with ErrIncomplete.
func (c *Client) Get(ctx context.Context, selection *watershedv1.Selection) (out *watershedv1.GetResponse, err error) {
	complete := selection.GetComplete() != nil
	err = c.call(ctx, complete, func(ctx context.Context, cc *grpc.ClientConn) error {
		in := &watershedv1.GetRequest{Selection: c.remembering(c.inRegion(selection))}
		answer, err := watershedv1.NewStateServiceClient(cc).Get(ctx, in)
		if err != nil {
			return markIncomplete(c.forgetIfPointless(selection, err))
		}
		if complete && !answer.GetComplete() {
			return errCantWait
		}
		name := seenAs(selection.GetJob(), answer.GetColumns().GetRegion())
		if err := c.sessionOf(selection).see(name, append(answer.GetOtherShards(), answer.GetShard())...); err != nil {
			return err
		}
		out = answer
		return nil
	})
	return out, err
}

// sessionOf returns the session that covers a read, or nil. It has a job's rows, and not those of its other stages.
func (c *Client) sessionOf(selection *watershedv1.Selection) *Session {
	if selection.GetStage() != "" {
		return nil
	}
	return c.o.session
}

// forgetIfPointless returns the error of a read. If only the session's points were refused, the job has switched to a generation with later
// stages. The session then forgets the job, and the error is one after which the read is tried again.
func (c *Client) forgetIfPointless(selection *watershedv1.Selection, err error) error {
	if Detail(err).GetReason() != "no points" || len(selection.GetSeen()) > 0 || c.sessionOf(selection) == nil {
		return err
	}
	c.o.session.forget(selection.GetJob(), c.inRegion(selection).GetRegion())
	return status.Errorf(codes.Unavailable, "job %s has switched to a new version, for which this client can't guarantee monotonic reads: try again. The next result may be older than one that you have already seen", selection.GetJob())
}

// remembering returns the selection with the points that the session has seen. A session needs the answer's points too.
func (c *Client) remembering(selection *watershedv1.Selection) *watershedv1.Selection {
	if c.sessionOf(selection) == nil || selection == nil {
		return selection
	}
	with := proto.CloneOf(selection)
	seen := c.o.session.least(seenAs(selection.GetJob(), selection.GetRegion()))
	if seen == nil { // a selection may name a region for a global job too
		seen = c.o.session.least(selection.GetJob())
	}
	with.Seen, with.OmitPoints = append(with.Seen, seen...), false
	return with
}
