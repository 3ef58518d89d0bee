package kafka

import (
	"context"

	"github.com/watershed-db/watershed/log"
)

// Pause stops fetching a partition until Resume.
func (r *Consumer) Pause(p log.Partition)  { r.cl.PauseFetchPartitions(byTopic([]log.Partition{p})) }
func (r *Consumer) Resume(p log.Partition) { r.cl.ResumeFetchPartitions(byTopic([]log.Partition{p})) }

// Held returns the bytes of fetched records that are in the client, and that have bypassed it.
func (r *Consumer) Held() (client, bypassed int64) { return r.cl.BufferedFetchBytes(), r.bypass.Held() }

// AddsImplicitly reports whether the next Transactor would use version 2 of the transaction protocol.
func (c *Client) AddsImplicitly(ctx context.Context) bool { return c.shared(ctx).implicit }

// ShareOnly makes the client's Transactors share fewer clients of the library. It must be called before the first one is made.
func (c *Client) ShareOnly(clients int) {
	c.explicit, c.implicit = newShared(c, false, clients), newShared(c, true, clients)
}

// NoteReturn acts as if a broker responded again that could not be reached.
func (c *Client) NoteReturn() {
	c.config.connections.noteFailure("a broker", unanswered)
	c.config.connections.noteResponse("a broker")
}
