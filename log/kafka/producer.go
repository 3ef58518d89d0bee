package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
)

// ProducerConfig tunes a Producer. Zero fields get the defaults.
type ProducerConfig struct {
	// Linger is how long a batch may wait for more records (default none).
	Linger time.Duration
	// MaxBuffered bounds the bytes of all calls in progress. A call that would exceed it waits (default 32 MiB).
	MaxBuffered int
	// Timeout bounds a call (default 30 s). The client library's own time-out is not used, since it counts from a record's
	// timestamp.
	Timeout time.Duration
}

// Producer writes records idempotently, and waits until all in-sync replicas have them. It is safe for concurrent use.
//
// Within one call the records of a partition keep their order. A failure that leaves a record's outcome unknown makes every
// call in progress fail, and the producer continues with a new producer id. A record of a failed call may therefore still
// appear, even late, and appears twice if the caller writes it again. A record that is refused for good (too large, no such
// topic) fails only its own call.
type Producer struct {
	options []kgo.Opt
	timeout time.Duration
	large   *Producer // writes the records that exceed a usual batch, one at a time; nil in that one
	mu      struct {
		sync.Mutex
		cl     *kgo.Client // nil after a failure, until the next call
		closed bool
	}
}

// NewProducer returns a producer for client's cluster, with its own connections.
func NewProducer(client *Client, config ProducerConfig, logger hclog.Logger) (*Producer, error) {
	opts, err := client.config.options()
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", client.config, err)
	}
	if config.MaxBuffered <= 0 {
		config.MaxBuffered = 32 << 20
	}
	if config.Timeout <= 0 {
		config.Timeout = 30 * time.Second
	}
	opts = append(opts,
		kgo.WithLogger(newClientLogger(logger)),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchCompression(codecs[client.config.Compression]),
		kgo.ProducerLinger(config.Linger),
		kgo.MaxBufferedBytes(config.MaxBuffered),
		kgo.AllowIdempotentProduceCancellation(),
		kgo.RecordPartitioner(partitioner{byKey: kgo.StickyKeyPartitioner(nil)}),
	)
	p := &Producer{options: opts, timeout: config.Timeout}
	p.large = &Producer{options: append(slices.Clip(opts), kgo.ProducerBatchMaxBytes(maxRecord), kgo.MaxBufferedBytes(maxRecord)), timeout: config.Timeout}
	if _, err := p.client(); err != nil {
		return nil, fmt.Errorf("kafka %s: %w", client.config, err)
	}
	return p, nil
}

// client returns the connections, and opens new ones if the last were given up.
func (p *Producer) client() (*kgo.Client, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.closed {
		return nil, kgo.ErrClientClosed
	}
	if p.mu.cl == nil {
		cl, err := kgo.NewClient(p.options...)
		if err != nil {
			return nil, err
		}
		p.mu.cl = cl
	}
	return p.mu.cl, nil
}

// discard closes connections that are in an unknown state after a failure, and so ends their producer id. Calls in progress on
// them fail.
func (p *Producer) discard(cl *kgo.Client) {
	p.mu.Lock()
	if p.mu.cl == cl {
		p.mu.cl = nil
	}
	p.mu.Unlock()
	cl.Close()
}

// Produce writes messages and waits until all are acknowledged, one has failed, or ctx is done. After an error, any of them
// may have been written. Produce uses nothing of messages after it returns.
func (p *Producer) Produce(ctx context.Context, messages []log.Message) error {
	for {
		i := slices.IndexFunc(messages, func(m log.Message) bool { return batchHeader+sizeOf(&m) > usualBatch })
		if i < 0 {
			return p.produce(ctx, messages)
		}
		if err := p.produce(ctx, messages[:i]); err != nil {
			return err
		}
		if err := p.large.produce(ctx, messages[i:i+1]); err != nil {
			return err
		}
		messages = messages[i+1:]
	}
}

func (p *Producer) produce(ctx context.Context, messages []log.Message) error {
	if len(messages) == 0 {
		return nil
	}
	cl, err := p.client()
	if err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, p.timeout, fmt.Errorf("the Kafka broker has not acknowledged the records within %s: %w", p.timeout,
		context.DeadlineExceeded))
	defer cancel()
	call := newCall(len(messages))
	records := make([]kgo.Record, len(messages))
	for i := range messages {
		fillRecord(&records[i], &messages[i])
		cl.Produce(ctx, &records[i], call.promise)
	}
	select {
	case <-call.done:
	case <-call.open:
	case <-ctx.Done():
	}
	select {
	case <-call.done:
		if !call.mu.open {
			return call.mu.err
		}
	default:
	}
	p.discard(cl) // fails the records in progress, so that done is closed
	<-call.done
	if ctx.Err() != nil {
		return fmt.Errorf("produce: %w", context.Cause(ctx))
	}
	return call.mu.err
}

// call is one Produce in progress.
type call struct {
	done chan struct{} // closed when the outcome of every record is known or given up; mu needs no lock after that
	open chan struct{} // closed when the outcome of some record can't be known
	mu   struct {
		sync.Mutex
		left int
		err  error // the first
		open bool
	}
}

func newCall(records int) *call {
	c := &call{done: make(chan struct{}), open: make(chan struct{})}
	c.mu.left = records
	return c
}

// promise is called by the client once for each record.
func (c *call) promise(rec *kgo.Record, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		if c.mu.err == nil {
			c.mu.err = fmt.Errorf("produce to %s: %w", rec.Topic, asLogError(err))
		}
		if !c.mu.open && !definite(err) {
			c.mu.open = true
			close(c.open)
		}
	}
	c.mu.left--
	if c.mu.left == 0 {
		close(c.done)
	}
}

// definite reports whether err means that the record was not written and never will be.
func definite(err error) bool {
	for _, e := range []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.UnknownTopicOrPartition,
		kerr.TopicAuthorizationFailed, kerr.InvalidTopicException, kerr.InvalidTimestamp} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Close gives up calls in progress and closes the connections. It can be called twice.
func (p *Producer) Close() {
	if p.large != nil {
		p.large.Close()
	}
	p.mu.Lock()
	cl := p.mu.cl
	p.mu.cl, p.mu.closed = nil, true
	p.mu.Unlock()
	if cl != nil {
		cl.Close()
	}
}

// sizeOf returns an upper bound on the bytes that the message takes in a batch.
func sizeOf(m *log.Message) int {
	const frame, header = 40, 10 // of varints at their longest
	n := frame + len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		n += header + len(h.Key) + len(h.Value)
	}
	return n
}

// fillRecord fills the client's record, which shares the message's bytes.
func fillRecord(rec *kgo.Record, m *log.Message) {
	rec.Topic, rec.Partition, rec.Key, rec.Value = m.Topic, m.Partition, m.Key, m.Value
	if m.Timestamp != 0 {
		rec.Timestamp = time.UnixMilli(m.Timestamp)
	}
	if len(m.Headers) > 0 {
		rec.Headers = make([]kgo.RecordHeader, len(m.Headers))
		for i, h := range m.Headers {
			rec.Headers[i] = kgo.RecordHeader{Key: h.Key, Value: h.Value}
		}
	}
}

// partitioner sends a record to the partition that it names, or by its key.
type partitioner struct{ byKey kgo.Partitioner }

// ForTopic implements kgo.Partitioner.
func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return topicPartitioner{p.byKey.ForTopic(topic)}
}

type topicPartitioner struct{ kgo.TopicPartitioner }

// RequiresConsistency implements kgo.TopicPartitioner.
func (p topicPartitioner) RequiresConsistency(rec *kgo.Record) bool {
	return rec.Partition >= 0 || p.TopicPartitioner.RequiresConsistency(rec)
}

// Partition implements kgo.TopicPartitioner. A partition that does not exist is refused by the client.
func (p topicPartitioner) Partition(rec *kgo.Record, n int) int {
	if rec.Partition >= 0 {
		return int(rec.Partition)
	}
	return p.TopicPartitioner.Partition(rec, n)
}

// OnNewBatch implements kgo.TopicPartitionerOnNewBatch: records without a key move on to another partition.
func (p topicPartitioner) OnNewBatch() {
	if n, ok := p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch); ok {
		n.OnNewBatch()
	}
}
