package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// atAttempts bounds the tries while the partition's leader moves or catches up.
	atAttempts = 8
	// atPause is the pause between two tries.
	atPause = 250 * time.Millisecond
	// atBytes is the limit for the partition: the broker sends the whole batch that holds the offset, however large.
	// atFetchBytes is the limit for the answer. It must not take effect first: kfake then leaves out which transactions were
	// aborted.
	atBytes, atFetchBytes = 1, 64 << 20
	// atOnce bounds the fetches from one broker that are under way or being decoded. Each holds a batch, and jobs that begin together check
	// all their partitions at once.
	atOnce = 4
)

var (
	// errEmptyFetch is an answer without a batch, though the log has more. It proves nothing: a quota may hold the broker back, or
	// its remote storage may be slower than the broker waits. Like any consumer, the client asks again for as long as it
	// takes.
	errEmptyFetch = errors.New("the broker returned an empty fetch although the partition has more records (possibly a quota, or slow tiered storage); the fetch is retried")
	// errUncommitted is a log that reaches the offset, but not yet with its committed end. That resolves itself when a
	// transaction ends or a new leader has caught up.
	errUncommitted = errors.New("the partition's last stable offset has not reached the requested offset yet: a transaction is open, or a new leader is catching up; the read is retried")
	// errInRange is an offset that the broker calls out of range, though it lies within the log: the leader does not know yet
	// what its remote storage holds.
	errInRange = errors.New("the broker reports the offset as out of range although the partition includes it: a new leader may still be loading its tiered storage metadata; the read is retried")
	errUnasked = errors.New("invalid response from the Kafka broker: one partition was requested, and the response does not contain exactly that partition; if this persists, check the broker and any proxy in front of it")
)

// At returns the committed record at exactly offset; the caller owns it. If there is none, the error says why: the log begins
// above the offset (log.ErrRecordsGone), ends below it (log.ErrTruncated), or has a gap there (log.ErrNoRecord). Other errors
// come from the environment. An answer without records proves nothing: At retries until ctx ends.
func (c *Client) At(ctx context.Context, p log.Partition, offset int64) (log.Record, error) {
	var out log.Record
	err := c.fetchWithRetries(ctx, p, offset, atBytes, func(fp *kgo.FetchPartition, next int64) error {
		switch {
		case len(fp.Records) > 0 && fp.Records[0].Offset == offset:
			r := toRecord(fp.Records[0], nil)
			out = r.Clone()
			return nil
		case next > offset:
			return log.ErrNoRecord
		}
		if _, err := c.bounds(ctx, p, offset+1); err != nil {
			return err
		}
		return errUncommitted
	})
	return out, err
}

// Fetch implements log.Cluster. Its errors are those of At.
func (c *Client) Fetch(ctx context.Context, p log.Partition, offset int64, maxBytes int32) (records []log.Record, next int64, err error) {
	err = c.fetchWithRetries(ctx, p, offset, maxBytes, func(fp *kgo.FetchPartition, after int64) error {
		records, next = make([]log.Record, len(fp.Records)), after
		var headers []crdt.Header
		for i, r := range fp.Records {
			records[i] = toRecord(r, &headers)
		}
		return nil
	})
	return records, next, err
}

// fetchWithRetries fetches up to bytes from offset, but at least one batch, and passes the result and the offset after it to take. It
// retries while the broker sends nothing, and a few times while the partition's leader moves or catches up.
func (c *Client) fetchWithRetries(ctx context.Context, p log.Partition, offset int64, bytes int32, take func(*kgo.FetchPartition, int64) error) error {
	for failed := 0; ; {
		fp, next, err := c.fetchOnce(ctx, p, offset, bytes)
		if err == nil {
			err = take(&fp, next)
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errEmptyFetch):
		case retriableRead(err) && failed < atAttempts-1:
			failed++
		default:
			return fmt.Errorf("read %s at %d: %w", p, offset, asLogError(err))
		}
		if !clock.Sleep(ctx, atPause) {
			return fmt.Errorf("read %s at %d: %w", p, offset, errors.Join(ctx.Err(), err))
		}
	}
}

// retriableRead reports whether an error is worth retrying at once: the broker has just started, or has just become the partition's
// leader.
func retriableRead(err error) bool {
	return kerr.IsRetriable(err) || errors.Is(err, errUncommitted) || errors.Is(err, errInRange) || errors.Is(err, log.ErrUnknownTopic)
}

// fetchOnce asks the partition's leader for the batch that holds offset, and for the following ones that fit into bytes.
func (c *Client) fetchOnce(ctx context.Context, p log.Partition, offset int64, bytes int32) (fp kgo.FetchPartition, next int64, err error) {
	topic, err := c.topic(ctx, p.Topic)
	if err != nil {
		return fp, 0, err
	}
	part, ok := topic.Partitions[p.Index]
	if !ok {
		return fp, 0, log.ErrUnknownTopic
	}
	if part.Err != nil {
		return fp, 0, part.Err
	}
	places, _ := c.fetching.LoadOrStore(part.Leader, semaphore.NewWeighted(atOnce))
	if err := places.(*semaphore.Weighted).Acquire(ctx, 1); err != nil {
		return fp, 0, err
	}
	defer places.(*semaphore.Weighted).Release(1)
	leader := naming(requestor(c.cl.Broker(int(part.Leader)).RetriableRequest), topic.ID == [16]byte{})
	fetch, err := fetchRequest(p, topic.ID, offset, bytes).RequestWith(ctx, leader)
	if err != nil {
		return fp, 0, err
	}
	if err := kerr.ErrorForCode(fetch.ErrorCode); err != nil {
		return fp, 0, err
	}
	if len(fetch.Topics) == 0 { // a broker answers so when a quota makes the client wait
		return fp, 0, errEmptyFetch
	}
	if len(fetch.Topics) != 1 || len(fetch.Topics[0].Partitions) != 1 {
		return fp, 0, errUnasked
	}
	rp := &fetch.Topics[0].Partitions[0]
	if rp.ErrorCode == kerr.OffsetOutOfRange.Code {
		if _, err := c.bounds(ctx, p, offset); err != nil {
			return fp, 0, err
		}
		return fp, 0, errInRange
	}
	fp, next = kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Offset: offset, IsolationLevel: kgo.ReadCommitted(), Topic: p.Topic, Partition: p.Index,
	}, rp, kgo.DefaultDecompressor(), nil)
	if fp.Err == nil && next <= offset && (fp.LastStableOffset < 0 || fp.LastStableOffset > offset) {
		return fp, 0, errEmptyFetch
	}
	return fp, next, fp.Err
}

func fetchRequest(p log.Partition, id [16]byte, offset int64, bytes int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxWaitMillis = 0
	req.MinBytes = 0
	req.MaxBytes = atFetchBytes
	req.IsolationLevel = 1 // read committed
	req.SessionEpoch = -1  // no fetch session
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Index, offset, bytes
	part.CurrentLeaderEpoch = -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = p.Topic, id
	t.Partitions = append(t.Partitions, part)
	req.Topics = append(req.Topics, t)
	return req
}

// bounds returns a log's first offset if the log covers offset. If not, the error says on which side of the log the offset
// lies. The end counts all records, committed or not. A newly elected leader does not tell it until it knows what its
// followers hold.
func (c *Client) bounds(ctx context.Context, p log.Partition, offset int64) (start int64, err error) {
	start, err = c.listOffset(ctx, p, listStart)
	if err != nil {
		return 0, fmt.Errorf("list starts: %w", asLogError(err))
	}
	end, err := c.listOffset(ctx, p, listEnd)
	switch {
	case err != nil:
		return 0, fmt.Errorf("list ends: %w", asLogError(err))
	case offset < start:
		return start, fmt.Errorf("%w: the partition now starts at offset %d, and earlier records were deleted. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, start)
	case offset > end:
		return start, fmt.Errorf("%w: the partition was truncated, and now ends at offset %d. A job that has read further stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrTruncated, end)
	}
	return start, nil
}

// The times by which Kafka is asked for a log's bounds.
const listStart, listEnd = -2, -1

// listOffset asks about one partition. The library's own calls ask about all of a topic.
func (c *Client) listOffset(ctx context.Context, p log.Partition, at int64) (int64, error) {
	part := kmsg.NewListOffsetsRequestTopicPartition()
	part.Partition, part.Timestamp = p.Index, at
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, c.cl)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errUnasked
	}
	answer := resp.Topics[0].Partitions[0]
	return answer.Offset, kerr.ErrorForCode(answer.ErrorCode)
}
