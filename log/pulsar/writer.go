package pulsar

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// Writer writes to one topic, without transactions: readers may get messages before Flush, and also if it fails. Those of one
// partition keep their order. After an error, close it, or Reconnect if a context has ended. It is not safe for concurrent use.
type Writer struct {
	brokers   brokers
	topic     string
	how       writing
	names     []string
	producers []producer // nil until a partition gets a message
	written   map[int32]bool
	bundle    []byte
	confirmed func()
}

// NewWriter returns a Writer for the partitions that a topic has now. It needs only the right to produce, and no HTTP port.
func (c *Client) NewWriter(ctx context.Context, topic string) (*Writer, error) {
	names, err := c.brokers.partitions(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic, err)
	}
	return &Writer{brokers: c.brokers, topic: topic, names: names, producers: make([]producer, len(names)), written: map[int32]bool{},
		confirmed: func() {}}, nil
}

// NewExclusiveWriter returns a Writer that is the topic's only one. It fails with log.ErrFenced while there is another.
func (c *Client) NewExclusiveWriter(ctx context.Context, topic string) (*Writer, error) {
	w, err := c.NewWriter(ctx, topic)
	if err != nil {
		return nil, err
	}
	for i, name := range w.names { // in order, so that one of two rivals gets them all
		p, err := c.brokers.produce(ctx, name, exclusive)
		if err != nil {
			w.Close()
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		w.producers[i] = p
	}
	return w, nil
}

// KeepKeysApart makes the Writer use no batches, since a Key_Shared subscription hands a whole batch to the consumer of its first key.
// Batches by key would reorder a partition, and save little where keys seldom repeat. Call it before the first Write.
func (w *Writer) KeepKeysApart() { w.how = single }

// OnConfirm has any goroutine call f for each message that becomes durable. Call it before the first Write.
func (w *Writer) OnConfirm(f func()) { w.confirmed = f }

// Partitions returns their number.
func (w *Writer) Partitions() int32 { return int32(len(w.names)) }

// Write sends a message. Its headers become properties, and its Topic and Timestamp are ignored.
func (w *Writer) Write(ctx context.Context, m *log.Message) error {
	i := m.Partition
	if i == log.AnyPartition {
		i = int32(xxh3.Hash(m.Key) % uint64(len(w.names)))
	}
	if i >= w.Partitions() {
		return fmt.Errorf("topic %s, partition %d: %w", w.topic, i, log.ErrUnknownTopic)
	}
	if w.producers[i] == nil {
		p, err := w.brokers.produce(ctx, w.names[i], w.how)
		if err != nil {
			return fmt.Errorf("topic %s: %w", w.topic, err)
		}
		w.producers[i] = p
	}
	w.written[i] = true
	return w.producers[i].send(ctx, m, w.confirmed)
}

// Reconnect moves a Writer that keeps keys apart to another client of the same namespace, and flushes it. The message of a Write that has
// failed is not sent.
//
// Unconfirmed messages are sent again only if their broker finds the old connection dead. They keep their producer's name and their sequence
// ids, so a topic with deduplication stores each once. Otherwise the broker is just slow, and Reconnect waits for it.
func (w *Writer) Reconnect(ctx context.Context, c *Client) error {
	w.brokers = c.brokers
	former := slices.Clone(w.producers)
	var wg sync.WaitGroup
	clear(w.written)
	for i, p := range former {
		if p == nil || p.isIdle() {
			continue
		}
		w.written[int32(i)] = true
		wg.Go(func() {
			if successor, err := w.brokers.succeed(ctx, w.names[i], p, w.confirmed); err == nil {
				w.producers[i] = successor
			}
		})
	}
	wg.Wait()
	err := w.Flush(ctx)
	for i, p := range former {
		if p == nil {
			continue
		}
		if w.producers[i] == p {
			w.producers[i] = nil
		}
		go p.close() // on a dead connection it waits in vain
	}
	return err
}

// Produce writes messages, and waits until they are durable.
func (w *Writer) Produce(ctx context.Context, messages []log.Message) error {
	for i := range messages {
		if err := w.Write(ctx, &messages[i]); err != nil {
			return err
		}
	}
	return w.Flush(ctx)
}

// WriteBundle sends messages of one partition so that all or none are stored. A Client reads them back with the same keys, values
// and headers.
func (w *Writer) WriteBundle(ctx context.Context, partition int32, messages []log.Message) error {
	if len(messages) >= offsets.PerEntry {
		return fmt.Errorf("topic %s: %d records are too many to write as one Pulsar message; the limit is %d: write fewer records at a time", w.topic, len(messages), offsets.PerEntry-1)
	}
	w.bundle = w.bundle[:0]
	for i := range messages {
		w.bundle = appendBundled(w.bundle, &messages[i])
	}
	m := log.Message{Partition: partition, Value: w.bundle}
	m.Headers = append(m.Headers, bundleHeader)
	return w.Write(ctx, &m)
}

// Flush returns nil when all messages are durable.
func (w *Writer) Flush(ctx context.Context) error {
	errs := make(chan error, len(w.written))
	for i := range w.written {
		go func() { errs <- w.producers[i].flush(ctx) }()
	}
	var failed error
	for range w.written {
		if err := <-errs; err != nil {
			failed = fmt.Errorf("write to topic %s: %w", w.topic, err)
		}
	}
	clear(w.written)
	return failed
}

// Close can be called twice.
func (w *Writer) Close() {
	var wg sync.WaitGroup
	for _, p := range w.producers {
		if p != nil {
			wg.Go(p.close)
		}
	}
	wg.Wait()
	clear(w.producers)
}
