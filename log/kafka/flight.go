package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// unknownTries is how often brokers may answer that they don't know a topic or partition. They learn of a new one at different moments.
const unknownTries = 7

// errReplaced says that a topic was deleted and made again. Records of the open transaction may have gone with it.
var errReplaced = errors.New("the topic was deleted and created again, so records of the open transaction may be lost, and the transaction can't be committed; the write is retried in a new transaction")

// flight is batches on their way, one for each partition. A Transactor has one flight at a time, so a partition gets its batches in order.
type flight struct {
	identity
	shared       *shared
	coordinators *kgo.Client
	batches      []*batch

	stop context.CancelFunc // ends the waits and tries, but no request that is under way
	drop context.CancelFunc // ends those too
	done chan struct{}

	// These are final when done is closed.
	err        error
	rerouted   bool        // leaders were looked up again
	unanswered atomic.Bool // a request got no answer, and may still arrive
}

// startFlight sends batches in the background.
func (t *Transactor) startFlight(batches []*batch) *flight {
	f := &flight{identity: t.identity, shared: t.shared, coordinators: t.cl, batches: batches, done: make(chan struct{})}
	requests, drop := context.WithCancel(context.Background())
	waits, stop := stepContext(requests)
	f.stop, f.drop = stop, drop
	prefetched := t.prefetched
	go func() {
		defer close(f.done)
		defer drop()
		for _, b := range batches {
			b.seal(f.identity, f.shared.client.compression.usual)
		}
		prefetched.await(waits) // two requests that add to a transaction at once collide in the coordinator, and the later one waits 20 ms
		f.err = prefetched.unanswered()
		if f.err != nil {
			return // these records would be aborted, and with them earlier ones whose markers the broker skips when it returns
		}
		left, tried := slices.Clone(batches), false
		f.err = retry(waits, func() (err error) {
			if tried {
				err = f.reroute(waits, left)
			}
			if tried = true; err == nil {
				err = f.addPartitions(waits, left)
			}
			for err == nil && len(left) > 0 {
				left, err = f.try(waits, requests, left)
			}
			return err
		})
	}()
	return f
}

// retry tries until it succeeds, fails for good, or ctx ends.
func retry(ctx context.Context, try func() error) error {
	backoff, unknown := clock.Backoff{First: concurrentPause, Last: maxRetryPause}, 0
	var last error // not for want of time
	for {
		err := try()
		if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
			unknown++
		}
		if err == nil || !retriable(err) || unknown == unknownTries {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if !backoff.Sleep(ctx) {
			if errors.Is(last, context.Cause(ctx)) {
				return last
			}
			return fmt.Errorf("%w: %w", context.Cause(ctx), last)
		}
	}
}

// retriable reports whether a later try may succeed. An error about the producer's id, epoch or sequence numbers never passes: only a new
// epoch would mend it, and that aborts what the transaction has so far.
func retriable(err error) bool {
	if answer, ok := errors.AsType[*kerr.Error](err); ok {
		return answer == kerr.ConcurrentTransactions || answer.Retriable && answer != kerr.CorruptMessage
	}
	return !errors.Is(err, kgo.ErrClientClosed) && !errors.Is(err, errReplaced)
}

// decisive returns the error that decides what happens next: one that does not pass, else the first.
func decisive(a, b error) error {
	if a == nil || b != nil && retriable(a) && !retriable(b) {
		return b
	}
	return a
}

// leaders returns the id of a partition's topic, and the leaders of all its partitions. The id must be the known one, if there is one.
func (c *Client) leaders(ctx context.Context, p log.Partition, known log.TopicID) (log.TopicID, []int32, error) {
	found, err := c.details(ctx, p.Topic)
	d, ok := found[p.Topic]
	switch {
	case err != nil:
		return known, nil, err
	case !ok:
		return known, nil, kerr.UnknownTopicOrPartition
	case known != log.TopicID{} && known != log.TopicID(d.ID):
		return known, nil, errReplaced
	case int(p.Index) >= len(d.Partitions):
		return known, nil, fmt.Errorf("the topic has no partition %d: %w", p.Index, kerr.UnknownTopicOrPartition)
	}
	leaders := make([]int32, len(d.Partitions))
	for i := range leaders {
		leaders[i] = d.Partitions[int32(i)].Leader
	}
	return log.TopicID(d.ID), leaders, nil
}

// reroute looks the leaders of batches up again.
func (f *flight) reroute(ctx context.Context, batches []*batch) error {
	f.rerouted = true
	for topic, list := range grouped(batches, topicOf) {
		last := slices.MaxFunc(list, func(a, b *batch) int { return cmp.Compare(a.Index, b.Index) })
		_, leaders, err := f.shared.client.leaders(ctx, last.Partition, last.topicID)
		if err != nil {
			return fmt.Errorf("produce to %s: %w", topic, err)
		}
		for _, b := range list {
			b.leader = leaders[b.Index]
		}
	}
	return nil
}

// widened returns the span that covers two. An empty one does not count.
func widened(a, b log.Span) log.Span {
	if a.Start == a.End {
		return b
	}
	if b.Start == b.End {
		return a
	}
	return log.Span{Start: min(a.Start, b.Start), End: max(a.End, b.End)}
}

func topicOf(b *batch) string { return b.Topic }

func lacksID(b *batch) bool { return b.topicID == log.TopicID{} }

func grouped[K comparable](batches []*batch, by func(*batch) K) map[K][]*batch {
	groups := make(map[K][]*batch)
	for _, b := range batches {
		groups[by(b)] = append(groups[by(b)], b)
	}
	return groups
}

// addPartitions tells the coordinator of the partitions that are new in the transaction.
func (f *flight) addPartitions(ctx context.Context, batches []*batch) error {
	fresh := slices.DeleteFunc(slices.Clone(batches), func(b *batch) bool { return b.known })
	if len(fresh) == 0 {
		return nil
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = f.id, f.producer, f.epoch
	for topic, list := range grouped(fresh, topicOf) {
		of := kmsg.AddPartitionsToTxnRequestTopic{Topic: topic}
		for _, b := range list {
			of.Partitions = append(of.Partitions, b.Index)
		}
		req.Topics = append(req.Topics, of)
	}
	err := retryWhileConcurrent(ctx, func() error {
		resp, err := req.RequestWith(ctx, f.coordinators)
		if err != nil {
			return fmt.Errorf("add partitions to a transaction of %s: %w", f.id, err)
		}
		err = kerr.ErrorForCode(resp.ErrorCode)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 && (err == nil || errors.Is(err, kerr.OperationNotAttempted)) { // another partition has the cause
					err = fmt.Errorf("produce to %s: %w", t.Topic, kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
		return err
	})
	for _, b := range fresh {
		b.known = err == nil
	}
	return err
}

// try sends each leader its batches, and returns those that were not acknowledged.
func (f *flight) try(waits, requests context.Context, batches []*batch) (left []*batch, err error) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for leader, list := range grouped(batches, func(b *batch) int32 { return b.leader }) {
		all.Go(func() {
			failed, why := f.deliver(waits, requests, leader, list)
			mu.Lock()
			defer mu.Unlock()
			left, err = append(left, failed...), decisive(err, why)
		})
	}
	all.Wait()
	return left, err
}

// deliver sends batches to one broker, and returns those that were not acknowledged. A request that has got a connection has its own time:
// otherwise, with a long queue, each would run out of time just after it was sent.
func (f *flight) deliver(waits, requests context.Context, broker int32, batches []*batch) (left []*batch, err error) {
	if broker < 0 {
		return batches, fmt.Errorf("produce to %s: %w", batches[0].Partition, kerr.LeaderNotAvailable)
	}
	req, topics := f.request(batches)
	leased, err := f.shared.poolOf(broker).Acquire(waits, topics)
	if err != nil {
		return batches, fmt.Errorf("produce to %s: earlier requests to broker %d are still in flight: %w", topics, broker, err)
	}
	defer func() { leased.Release(err != nil) }()
	cl, err := f.shared.numbered(leased.Connection)
	if err != nil {
		return batches, fmt.Errorf("produce to %s: %w", topics, err)
	}
	ctx, cancel := stepContext(requests)
	defer cancel()
	resp, err := req.RequestWith(ctx, naming(cl.Broker(int(broker)), slices.ContainsFunc(batches, lacksID)))
	if err != nil {
		f.unanswered.Store(true)
		cl.ForceMetadataRefresh() // the broker may have another address now
		return batches, fmt.Errorf("produce to %s: broker %d: %w", topics, broker, err)
	}
	return f.unacknowledged(batches, resp)
}

// request returns the request for batches, and the names of their topics.
func (f *flight) request(batches []*batch) (*kmsg.ProduceRequest, string) {
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks = &f.id, -1
	var names []string
	for topic, list := range grouped(batches, topicOf) {
		of := kmsg.ProduceRequestTopic{Topic: topic, TopicID: list[0].topicID}
		for _, b := range list {
			of.Partitions = append(of.Partitions, kmsg.ProduceRequestTopicPartition{Partition: b.Index, Records: b.sealed})
		}
		req.Topics, names = append(req.Topics, of), append(names, topic)
	}
	slices.Sort(names)
	return req, strings.Join(names, ",")
}

// unacknowledged returns the batches that a response does not say are written whole, and why. There is no error for one that
// goes on with another request.
func (f *flight) unacknowledged(batches []*batch, resp *kmsg.ProduceResponse) (left []*batch, err error) {
	answers := make(map[log.Partition]*kmsg.ProduceResponseTopicPartition, len(batches))
	for _, t := range resp.Topics {
		if i := slices.IndexFunc(batches, func(b *batch) bool { return b.topicID == t.TopicID }); t.Topic == "" && i >= 0 {
			t.Topic = batches[i].Topic // new versions name topics by id
		}
		for i := range t.Partitions {
			answers[log.Partition{Topic: t.Topic, Index: t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	for _, b := range batches {
		var why error
		switch a := answers[b.Partition]; {
		case a == nil:
			why = errors.New("the broker's produce response omits the partition, so it is unknown whether the records were written; the write is retried")
		case a.ErrorCode == 0 || a.ErrorCode == kerr.DuplicateSequenceNumber.Code:
			if a.ErrorCode == 0 && a.BaseOffset >= 0 {
				b.placed = widened(b.placed, log.Span{Start: a.BaseOffset, End: a.BaseOffset + int64(b.next.count)})
			}
			if b.advance(f.identity, f.shared.client.compression) {
				left = append(left, b)
			}
			continue
		case a.ErrorCode == kerr.MessageTooLarge.Code || a.ErrorCode == kerr.RecordListTooLarge.Code:
			why = fmt.Errorf("%w (one record of %d bytes, %d after compression): raise the topic's `max.message.bytes`", kerr.ErrorForCode(a.ErrorCode), b.next.bytes, len(b.sealed))
			refused := len(b.sealed)
			if b.shrink(f.identity, f.shared.client.compression) {
				left = append(left, b)
				continue
			}
			f.shared.client.sizes.noteRefusal(b.Topic, refused)
		case a.ErrorCode == kerr.UnsupportedCompressionType.Code:
			why = fmt.Errorf("%w (set kafka.compression to a codec that the broker supports)", kerr.UnsupportedCompressionType)
		case a.ErrorMessage != nil:
			why = fmt.Errorf("%w (%s)", kerr.ErrorForCode(a.ErrorCode), *a.ErrorMessage)
		default:
			why = kerr.ErrorForCode(a.ErrorCode)
		}
		left, err = append(left, b), decisive(err, fmt.Errorf("produce to %s: partition %d: %w", b.Topic, b.Index, why))
	}
	return left, err
}
