package client

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Get returns the rows of one key. The selection must give every part of the key. With a session the answer reflects at
// least what was seen of that shard before. With the selection's Complete it waits for as long as the Client's patience, and then fails
// with ErrIncomplete.
func (c *Client) Get(ctx context.Context, selection *watershedv1.Selection) (out *watershedv1.GetResponse, err error) {
	complete := selection.GetComplete() != nil
	err = c.call(ctx, complete, func(ctx context.Context, cc *grpc.ClientConn) error {
		in := &watershedv1.GetRequest{Selection: c.remembering(selection)}
		answer, err := watershedv1.NewStateServiceClient(cc).Get(ctx, in)
		if err != nil {
			return markIncomplete(err)
		}
		if complete && !answer.GetComplete() {
			return errCantWait
		}
		if err := c.o.session.see(selection.GetJob(), append(answer.GetOtherShards(), answer.GetShard())...); err != nil {
			return err
		}
		out = answer
		return nil
	})
	return out, err
}

// remembering returns the selection with the points that the session has seen. A session needs the answer's points too.
func (c *Client) remembering(selection *watershedv1.Selection) *watershedv1.Selection {
	if c.o.session == nil || selection == nil {
		return selection
	}
	with := proto.CloneOf(selection)
	with.Seen, with.OmitPoints = append(with.Seen, c.o.session.least(selection.GetJob())...), false
	return with
}
