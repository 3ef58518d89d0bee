package pulsar

import (
	"context"

	"github.com/watershed-db/watershed/log"
)

// CreateRoomyTopic creates a topic of one partition, unless it exists. Append splits large messages, so it needs no settings. Where the
// role may not create topics, it leaves that to the brokers, which may do so for the first producer.
func (c *Client) CreateRoomyTopic(ctx context.Context, name string) error {
	if _, err := c.CreateTopic(ctx, name, 1); !forbidden(err) {
		return err
	}
	return nil
}

// Append returns a writer of one topic, whose messages stay in this cluster. It has no transactions: it fences nobody, keeps no cursor, and
// what it has written stays without a commit.
func (c *Client) Append(ctx context.Context, topic string) (log.Transactor, error) {
	w, err := c.NewWriter(ctx, topic)
	if err != nil {
		return nil, err
	}
	w.how = local
	w.producers[0], err = c.brokers.produce(ctx, w.names[0], local) // so that a lack of rights shows before the first message
	if err != nil {
		return nil, err
	}
	return appender{w}, nil
}

// appender implements log.Transactor.
type appender struct{ to *Writer }

func (appender) Cursors(context.Context) ([]log.Cursor, error) { return nil, nil }
func (appender) PrefetchCursor(context.Context, log.Cursor)    {}

func (a appender) Write(ctx context.Context, messages []log.Message) error {
	for i := range messages {
		if messages[i].Topic != a.to.topic {
			return errNoTransactions
		}
		if err := a.to.Write(ctx, &messages[i]); err != nil {
			return err
		}
	}
	return nil
}

func (a appender) Commit(ctx context.Context, _ log.Cursor) error { return a.to.Flush(ctx) }
func (a appender) Close()                                         { a.to.Close() }
