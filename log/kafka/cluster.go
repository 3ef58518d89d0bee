package kafka

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
)

var _ log.Cluster = (*Client)(nil)

// Open implements log.Cluster.
func (c *Client) Open(logger hclog.Logger) (log.Consumer, error) {
	r, err := NewConsumer(c, ConsumerConfig{}, logger)
	if err != nil {
		return nil, err // not a Consumer that holds a nil pointer
	}
	return r, nil
}

// Transact implements log.Cluster.
func (c *Client) Transact(ctx context.Context, id string, logger hclog.Logger) (log.Transactor, error) {
	t, err := NewTransactor(ctx, c, id, logger)
	if err != nil {
		return nil, err
	}
	return t, nil
}
