package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TryRead returns why this client may not read a topic, as the brokers list its rights. A topic that does not exist passes.
func (c *Client) TryRead(ctx context.Context, topic string) error {
	details, err := c.lookUp(kadm.WithAuthorizedOps(ctx), topic)
	switch d := details[topic]; {
	case err != nil:
		return err
	case refused(d.Err), !may(kadm.OpRead, d.AuthorizedOperations):
		return fmt.Errorf("%w: grant Read on topic %s", ErrRefused, topic)
	default:
		return d.Err
	}
}
