package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/bypass"
	"github.com/watershed-db/watershed/log/kafka/internal/streak"
)

// ConsumerConfig bounds what a Consumer fetches ahead. Zero fields get the defaults.
type ConsumerConfig struct {
	// MaxBytes bounds one fetch from one broker, counted as the batches are stored, that is compressed (default 8 MiB).
	MaxBytes int32
	// MaxPartitionBytes bounds one partition's share of a fetch (default: see partitionBytes). A larger batch comes whole.
	MaxPartitionBytes int32
	// MaxWait is how long a broker may hold back a fetch while there are no records (default 500 ms).
	MaxWait time.Duration
	// MissingAfter is how long a topic may be missing from the cluster before its partitions stop. A broker that has just
	// started may not know its topics yet (default 15 s).
	MissingAfter time.Duration
}

const (
	// maxBatchBytes bounds one batch after decompression.
	maxBatchBytes = 256 << 20
	// checkers bounds how many positions are checked at the same time.
	checkers = 8
	// maxRetryPause bounds the pause after a failed fetch or produce request.
	maxRetryPause = time.Second
	// lookupTimeout bounds a request to the cluster that is made while polling.
	lookupTimeout = 5 * time.Second
	// missingAfter is the default of ConsumerConfig.MissingAfter.
	missingAfter = 15 * time.Second
)

func (c ConsumerConfig) withDefaults() ConsumerConfig {
	if c.MaxBytes <= 0 {
		c.MaxBytes = 8 << 20
	}
	if c.MaxWait <= 0 {
		c.MaxWait = 500 * time.Millisecond
	}
	if c.MissingAfter <= 0 {
		c.MissingAfter = missingAfter
	}
	return c
}

// partitionBytes returns one partition's share of a fetch: a megabyte, or up to four if there are few partitions. A broker cuts off
// the batch that exceeds the share, and sends it again with the next fetch. A producer's batches are up to a megabyte.
func (c ConsumerConfig) partitionBytes(partitions int) int32 {
	if c.MaxPartitionBytes > 0 {
		return c.MaxPartitionBytes
	}
	return min(max(c.MaxBytes/int32(max(partitions, 1)), 1<<20), 4<<20, c.MaxBytes)
}

// Consumer reads committed records of partitions, from positions that it is given. It joins no group. It holds at most two
// fetches per broker: the one that is being polled, and the next. It belongs to one goroutine; only Assign may be called from others.
type Consumer struct {
	client *Client // for requests; the caller closes it
	cl     *kgo.Client
	config ConsumerConfig
	logger hclog.Logger

	mu    sync.Mutex // guards parts; what an assigned points to belongs to the consumer's goroutine
	parts map[log.Partition]*assigned

	bypass       *bypass.Bypass
	pool         *bufferPool
	decompressor kgo.Decompressor

	// What the client has returned: all of its records, and the partitions that Poll has not finished.
	polled  []*kgo.Record
	pending []fetched

	// What the last poll lent to the caller.
	plain   [][]byte // decompressed batches that were finished
	decoded int      // their bytes
	batches []log.Batch
	records []log.Record
	headers []crdt.Header
}

// assigned is a partition that is being read.
type assigned struct {
	topicID log.TopicID
	next    int64     // no record below it may come
	missing time.Time // since when the cluster has not known the topic; zero if it does
	failed  streak.Streak
}

// NewConsumer returns a consumer without partitions, with its own connections. It asks client about positions and topics, so close
// client after the consumer.
func NewConsumer(client *Client, config ConsumerConfig, logger hclog.Logger) (*Consumer, error) {
	opts, err := client.config.options()
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", client.config, err)
	}
	config = config.withDefaults()
	r := &Consumer{client: client, config: config, logger: logger, parts: make(map[log.Partition]*assigned), bypass: bypass.New(), pool: new(bufferPool)}
	opts = append(opts,
		kgo.WithLogger(newClientLogger(logger)),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxBytes(config.MaxBytes),
		kgo.FetchMaxPartitionBytes(config.partitionBytes(0)),
		kgo.FetchMaxWait(config.MaxWait),
		kgo.MaxDecompressBatchBytes(maxBatchBytes),
		kgo.RetryBackoffFn(func(fails int) time.Duration {
			return min(firstBackoff<<min(max(fails-1, 0), 8), maxRetryPause)
		}),
		kgo.BrokerMaxReadBytes(bypass.MaxResponse),
		kgo.Dialer(client.config.dialBypassed(r.bypass)),
		kgo.WithHooks(r.bypass),
		kgo.KeepRetryableFetchErrors(), // within a fetch session, a deleted topic gets only such an error
		kgo.WithPools(r.pool),
		kgo.KeepControlRecords(), // without them, a log that retention has emptied up to a marker would seem to have lost records
	)
	r.cl, err = kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", client.config, err)
	}
	r.decompressor = r.cl.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // it has the pool, and the bound on a batch
	return r, nil
}

// dialBypassed returns a dialer of connections for fetches.
func (c prepared) dialBypassed(b *bypass.Bypass) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.dialThrottled(ctx, network, address)
		if err != nil || c.DisableBypass {
			return conn, err
		}
		return b.Wrap(conn, address), nil
	}
}

// Assign checks positions (see Client.Check) and begins to read from those that fit. Its result is parallel to positions:
// nil if reading has begun. It is an error to assign a partition that is assigned already: Remove it first. Assign waits
// until ctx ends for a log that sends nothing; other partitions are read meanwhile.
func (r *Consumer) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := make([]error, len(positions))
	ids, begin := make([]log.TopicID, len(positions)), make([]int64, len(positions))
	var g errgroup.Group
	g.SetLimit(checkers)
	for i, pos := range positions {
		g.Go(func() error {
			ids[i], begin[i], errs[i] = r.client.begin(ctx, pos)
			return nil
		})
	}
	_ = g.Wait() // the goroutines return nil
	r.mu.Lock()
	defer r.mu.Unlock()
	add := make(map[string]map[int32]kgo.Offset)
	for i, pos := range positions {
		if errs[i] != nil {
			continue
		}
		if _, ok := r.parts[pos.Partition]; ok {
			errs[i] = fmt.Errorf("assign %s: the partition is already assigned to this consumer (an internal error)", pos.Partition)
			continue
		}
		r.parts[pos.Partition] = &assigned{topicID: ids[i], next: begin[i]}
		if add[pos.Topic] == nil {
			add[pos.Topic] = make(map[int32]kgo.Offset)
		}
		add[pos.Topic][pos.Index] = kgo.NoResetOffset().At(begin[i])
	}
	r.cl.UpdateFetchMaxBytes(r.config.MaxBytes, r.config.partitionBytes(len(r.parts)))
	r.cl.AddConsumePartitions(add)
	return errs
}

// Remove stops reading partitions and drops what was fetched ahead of them. It ignores unknown partitions.
func (r *Consumer) Remove(partitions ...log.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := slices.DeleteFunc(slices.Clone(partitions), func(p log.Partition) bool { return r.parts[p] == nil })
	if len(known) == 0 {
		return
	}
	r.cl.RemoveConsumePartitions(byTopic(known))
	for _, p := range known {
		delete(r.parts, p)
	}
	// The client keeps the ids of topics that it knows, so it must forget topics without partitions.
	var idle []string
	for _, p := range known {
		used := false
		for q := range r.parts {
			used = used || q.Topic == p.Topic
		}
		if !used && !slices.Contains(idle, p.Topic) {
			idle = append(idle, p.Topic)
		}
	}
	r.cl.PurgeTopicsFromConsuming(idle...)
}

// Partitions returns the assigned partitions, in no order.
func (r *Consumer) Partitions() []log.Partition {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]log.Partition, 0, len(r.parts))
	for p := range r.parts {
		out = append(out, p)
	}
	return out
}

// assigned returns the state of a partition, or nil if it is not assigned.
func (r *Consumer) assigned(p log.Partition) *assigned {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.parts[p]
}

// isOther reports whether a topic is another one than the one assigned. Not every broker tells ids.
func (a *assigned) isOther(id log.TopicID) bool {
	return id != a.topicID && id != (log.TopicID{}) && a.topicID != (log.TopicID{})
}

// fail handles a partition's error: it stops the partition, or leaves the retry to the client.
func (r *Consumer) fail(ctx context.Context, p log.Partition, a *assigned, err error) {
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange):
		r.stop(p, fmt.Errorf("%w: fetch at offset %d: %w", log.ErrDoubtful, a.next, err))
	case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition),
		errors.Is(err, kerr.InconsistentTopicID):
		r.checkUnknownTopic(ctx, p, a)
	case kerr.IsRetriable(err), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		r.logger.Debug("fetch failed, trying again", "partition", p, "error", err)
		if lasting := a.failed.Add(err, time.Now()); lasting != nil {
			r.stop(p, lasting)
		}
	default:
		r.stop(p, err)
	}
}

// checkUnknownTopic handles a topic that a broker does not know. The topic may have been replaced, be missing for good, or just not
// be known to that broker yet.
func (r *Consumer) checkUnknownTopic(ctx context.Context, p log.Partition, a *assigned) {
	lookup, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	details, err := r.client.details(lookup, p.Topic)
	if err != nil {
		r.logger.Debug("topic can't be looked up, trying again", "partition", p, "error", err)
		return
	}
	d, ok := details[p.Topic]
	switch id := log.TopicID(d.ID); {
	case ok && a.isOther(id):
		r.stop(p, fmt.Errorf("%w: the topic's id is now %s, but was %s. No action is needed yet: Watershed checks the partition again, and either resumes reading or reports what is wrong with it", log.ErrDoubtful, id, a.topicID))
	case ok:
		a.missing = time.Time{}
	case a.missing.IsZero():
		a.missing = time.Now()
		r.logger.Warn("topic is missing", "partition", p)
	case time.Since(a.missing) >= r.config.MissingAfter:
		r.stop(p, log.ErrUnknownTopic)
	}
}

// stop drops a partition and reports why in a batch.
func (r *Consumer) stop(p log.Partition, err error) {
	if r.assigned(p) == nil {
		return
	}
	r.Remove(p)
	err = fmt.Errorf("read %s: %w", p, err)
	r.logger.Warn("partition stopped", "partition", p, "error", err)
	r.batches = append(r.batches, log.Batch{Partition: p, Err: err})
}

// Close stops fetching and closes the connections. A Poll in progress returns an error.
func (r *Consumer) Close() { r.cl.Close() }

func byTopic(partitions []log.Partition) map[string][]int32 {
	out := make(map[string][]int32)
	for _, p := range partitions {
		out[p.Topic] = append(out[p.Topic], p.Index)
	}
	return out
}
