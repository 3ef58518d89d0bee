package kafka

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
)

// routeAge is how long a Transactor goes by what it was told about a topic. After that it notices new partitions.
const routeAge = time.Minute

// route is what a Transactor knows of a topic that it writes.
type route struct {
	id         log.TopicID
	asked      time.Time // zero: the leaders have moved
	partitions []partitionState
	byKey      kgo.TopicPartitioner
	keyed      kgo.Record // what byKey is shown
	keyless    int32      // where records without a key go in the next flight, or log.AnyPartition
	limit      int        // see batch; it is forgotten with the leaders, so a raised max.message.bytes takes effect
}

// partitionState is what a Transactor knows of a partition.
type partitionState struct {
	leader   int32 // negative: none
	sequence int32 // of the next record
	added    bool  // to the open transaction
	queued   *batch
}

// Produce is Write, and waits until all in-sync replicas have the messages.
func (t *Transactor) Produce(ctx context.Context, messages []log.Message) error {
	if err := t.Write(ctx, messages); err != nil {
		return err
	}
	return t.step(ctx, t.flush)
}

// Write implements log.Transactor. It waits only while one flight is on its way and the next one is full.
func (t *Transactor) Write(ctx context.Context, messages []log.Message) error {
	return t.step(ctx, func(ctx context.Context) error {
		now := time.Now()
		for i := range messages {
			if err := t.queue(ctx, &messages[i], now); err != nil {
				return err
			}
		}
		return nil
	})
}

// queue adds a message to the next flight.
func (t *Transactor) queue(ctx context.Context, m *log.Message, now time.Time) error {
	size := sizeOf(m)
	if size > t.largest {
		return fmt.Errorf("produce to %s: a record of about %d bytes, at most %d are allowed: %w", m.Topic, size, t.largest, kerr.MessageTooLarge)
	}
	if t.bytes+size > t.fill {
		if err := t.send(ctx); err != nil {
			return err
		}
	}
	r := t.routes[m.Topic]
	if r == nil || now.Sub(r.asked) > routeAge || int(m.Partition) >= len(r.partitions) {
		var err error
		if r, err = t.route(ctx, m.Topic, m.Partition); err != nil {
			return fmt.Errorf("produce to %s: %w", m.Topic, err)
		}
	}
	i := r.choose(m)
	p := &r.partitions[i]
	if p.queued == nil {
		b := spareBatches.Get().(*batch)
		b.Partition, b.topicID = log.Partition{Topic: m.Topic, Index: i}, r.id
		p.queued, t.queued = b, append(t.queued, b)
	}
	p.queued.add(m, cmp.Or(m.Timestamp, now.UnixMilli()))
	t.bytes += size
	return nil
}

// route asks the cluster about a topic, which must have a partition.
func (t *Transactor) route(ctx context.Context, topic string, partition int32) (*route, error) {
	r := t.routes[topic]
	if r == nil {
		r = &route{byKey: kgo.StickyKeyPartitioner(nil).ForTopic(topic), keyless: log.AnyPartition}
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	var leaders []int32
	err := retry(ctx, func() (err error) {
		r.id, leaders, err = t.client.leaders(ctx, log.Partition{Topic: topic, Index: max(partition, 0)}, r.id)
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, leader := range leaders {
		if i == len(r.partitions) {
			r.partitions = append(r.partitions, partitionState{})
		}
		r.partitions[i].leader = leader
	}
	r.limit = 0
	r.asked, t.routes[topic] = time.Now(), r
	return r, nil
}

// choose returns a message's partition. Records without a key stay together for one flight, in a partition with a leader if there is one.
func (r *route) choose(m *log.Message) int32 {
	n := int32(len(r.partitions))
	switch {
	case m.Partition >= 0:
		return m.Partition
	case m.Key != nil:
		r.keyed.Key = m.Key
		return int32(r.byKey.Partition(&r.keyed, int(n)))
	case r.keyless == log.AnyPartition:
		r.keyless = rand.Int32N(n)
		for tried := int32(1); tried < n && r.partitions[r.keyless].leader < 0; tried++ {
			r.keyless = (r.keyless + 1) % n
		}
	}
	return r.keyless
}

// send waits for the last flight, and starts one with what is queued.
func (t *Transactor) send(ctx context.Context) error {
	if err := t.awaitFlight(ctx); err != nil || len(t.queued) == 0 {
		return err
	}
	for _, b := range t.queued {
		r := t.routes[b.Topic]
		p := &r.partitions[b.Index]
		b.leader, b.sequence, b.known = p.leader, p.sequence, p.added || t.shared.implicit
		b.limit = r.limit
		p.sequence, p.added, p.queued = (p.sequence+b.count)&math.MaxInt32, true, nil // sequence numbers wrap around to 0
		r.keyless, r.keyed.Key = log.AnyPartition, nil
	}
	t.flight = t.startFlight(t.queued)
	t.open, t.queued, t.bytes = true, nil, 0
	return nil
}

// awaitFlight waits until all in-sync replicas have the records of the last flight.
func (t *Transactor) awaitFlight(ctx context.Context) error {
	f := t.flight
	if f == nil {
		return nil
	}
	select {
	case <-f.done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if f.err != nil {
		return f.err
	}
	for _, b := range f.batches {
		if f.rerouted {
			t.routes[b.Topic].asked = time.Time{}
		}
		if b.limit > 0 {
			t.routes[b.Topic].limit = b.limit
		}
		if b.placed.End > 0 {
			t.placed[b.Partition] = widened(t.placed[b.Partition], b.placed)
		}
		b.free()
	}
	t.flight = nil
	return nil
}

// flush sends what is queued, and waits until all in-sync replicas have it.
func (t *Transactor) flush(ctx context.Context) error {
	if err := t.send(ctx); err != nil {
		return err
	}
	return t.awaitFlight(ctx)
}
