package kafka

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/log"
)

var _ log.Seeker = (*Client)(nil)

// Seek implements log.Seeker.
func (c *Client) Seek(ctx context.Context, topic string, t int64) (map[log.Partition]int64, error) {
	// The ends come first: one that is asked for after a search that found nothing may lie after a record that has just arrived.
	spans, err := c.Spans(ctx, topic)
	if err != nil {
		return nil, err
	}
	found, err := c.adm.ListOffsetsAfterMilli(ctx, max(t, 0), topic) // negative times are other questions
	if err == nil {
		err = found.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("look up the offsets of topic %s by timestamp: %w", topic, asLogError(err))
	}
	out := make(map[log.Partition]int64, len(spans))
	for p, span := range spans {
		out[p] = span.Start
		if o, ok := found.Lookup(topic, p.Index); ok && t > 0 {
			out[p] = min(max(o.Offset, span.Start), span.End)
		}
	}
	return out, nil
}
