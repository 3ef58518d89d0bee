package kafka

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// describeWithin bounds the wait for partitions that don't list their producers. A writer may never need them.
const describeWithin = 2 * time.Second

// stamp names the producer id and epoch that have committed a cursor. It is stored as the leader epoch of the cursor's offset, which
// nobody else reads. It has the id's lowest 15 bits: a transactional id gets a new producer id only when its epochs are used up.
type stamp int32

const (
	unstamped stamp = -1 // a cursor of an earlier release, or one that an operator has set
	noCursor  stamp = -2
)

func (i identity) stamp() stamp { return stamp(i.producer&0x7fff)<<16 | stamp(i.epoch) }

// outcomeOf returns how a hanging transaction was decided, given the stamp of the last cursor. Every writer ends what hangs before it
// commits, and every abort ends a writer. So what hangs was committed if it is no later than that cursor, and else aborted.
// With version 1 of the protocol, all transactions of a writer share an epoch.
func outcomeOf(hanging, last stamp, epochPerTransaction bool) (commit, known bool) {
	switch {
	case last == unstamped:
		return false, false
	case last == noCursor || last>>16 != hanging>>16 || hanging > last:
		return false, true
	}
	return true, hanging < last || epochPerTransaction
}

var _ log.HangingEnder = (*Transactor)(nil)

// EndHanging implements log.HangingEnder. A broker that is killed, or too busy to count as alive, may skip a transaction's markers.
// Any later marker of the producer id ends those records, so a transaction without records does it, and needs no administrator's rights.
func (t *Transactor) EndHanging(ctx context.Context, topics ...string) error {
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return slices.Contains(t.examined, topic) })
	if len(topics) == 0 || t.first {
		return nil
	}
	defer t.rest()
	return t.step(ctx, func(ctx context.Context) error {
		ctx, cancel := stepContext(ctx)
		defer cancel()
		for pause := (clock.Backoff{First: concurrentPause, Last: maxRetryPause}); ; {
			ended, err := t.endHanging(ctx, topics)
			if err == nil && !ended {
				t.examined = append(t.examined, topics...)
				return nil
			}
			if err == nil && !pause.Sleep(ctx) { // the new markers follow the response, and may be skipped too
				err = context.Cause(ctx)
			}
			if err != nil {
				return fmt.Errorf("end a hanging transaction of transactional id %s: %w", t.id, err)
			}
		}
	})
}

// lastCommit returns who has the transactional id, if the coordinator says that its last transaction was committed. Only that tells the
// outcome of a hanging cursor, and a new epoch erases it.
func (t *Transactor) lastCommit(ctx context.Context) (identity, error) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{t.id}
	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil && !isResponse(err) {
		if t.client.lacks(ctx, kmsg.DescribeTransactions) {
			return identity{}, nil
		}
		return identity{}, err
	}
	if err == nil {
		for _, last := range resp.TransactionStates {
			if last.ErrorCode == 0 && (last.State == "PrepareCommit" || last.State == "CompleteCommit") {
				return identity{id: t.id, producer: last.ProducerID, epoch: last.ProducerEpoch}, nil
			}
		}
	}
	return identity{}, nil
}

// lacks reports whether the cluster says that it does not have a request.
func (c *Client) lacks(ctx context.Context, key kmsg.Key) bool {
	resp, err := c.apiVersions(ctx)
	return err == nil && !slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() })
}

// commitHangingCursor writes the marker that a predecessor's cursor lacks, if that was committed. A new epoch comes only after all
// markers, so a cursor that is unstable then will never get one.
func (t *Transactor) commitHangingCursor(ctx context.Context) error {
	if !t.lastCommitted || t.inherited != nil || t.open {
		return nil
	}
	t.lastCommitted = false
	t.logger.Warn("a broker has skipped the marker of a transaction, which is written now", "id", t.id, "group", t.id, "committed", true)
	if err := t.addGroup(ctx); err != nil {
		return err
	}
	return t.end(ctx, true)
}

// endHanging writes markers for what hangs in some topics, and reports whether it has.
func (t *Transactor) endHanging(ctx context.Context, topics []string) (ended bool, err error) {
	byOutcome := map[bool]*kadm.TopicsSet{true: {}, false: {}}
	for p, epoch := range t.openPartitions(ctx, topics, describeWithin) {
		if t.cursors == nil {
			if err := t.readCursors(ctx); err != nil {
				return false, err
			}
		}
		commit, known := outcomeOf(identity{producer: t.producer, epoch: epoch}.stamp(), *t.inherited, t.shared.implicit)
		if !known {
			t.logger.Warn("a transaction hangs, and its outcome is not known: the next one decides for its records too", "id", t.id, "partition", p)
			continue
		}
		t.logger.Warn("a broker has skipped the marker of a transaction, which is written now", "id", t.id, "partition", p, "committed", commit)
		byOutcome[commit].Add(p.Topic, p.Index)
	}
	for commit, partitions := range byOutcome {
		if len(*partitions) == 0 {
			continue
		}
		if err := t.writeMarkers(ctx, *partitions, commit); err != nil {
			return false, err
		}
		ended = true
	}
	return ended, nil
}

// openPartitions returns where the producer id has an open transaction, with its epoch there. It leaves out the partitions that don't
// tell: brokers before Kafka 2.8 lack the request, and it takes the right to read the topic.
func (t *Transactor) openPartitions(ctx context.Context, topics []string, within time.Duration) map[log.Partition]int16 {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	open := map[log.Partition]int16{}
	found, _ := t.client.lookUp(ctx, topics...) // the first write reports it
	req := kmsg.NewPtrDescribeProducersRequest()
	for name, topic := range found {
		if len(topic.Partitions) > 0 {
			req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: topic.Partitions.Numbers()})
		}
	}
	if len(req.Topics) == 0 {
		return nil
	}
	for _, shard := range t.client.cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			t.logger.Debug("a broker does not list its producers", "id", t.id, "error", shard.Err)
			continue
		}
		for _, topic := range shard.Resp.(*kmsg.DescribeProducersResponse).Topics {
			for _, p := range topic.Partitions {
				for _, producer := range p.ActiveProducers {
					if producer.ProducerID == t.producer && producer.CurrentTxnStartOffset >= 0 {
						open[log.Partition{Topic: topic.Topic, Index: p.Partition}] = int16(producer.ProducerEpoch)
					}
				}
			}
		}
	}
	return open
}

// writeMarkers ends a transaction that has partitions and no records.
func (t *Transactor) writeMarkers(ctx context.Context, partitions kadm.TopicsSet, commit bool) error {
	var batches []*batch
	partitions.Each(func(topic string, index int32) {
		batches = append(batches, &batch{Partition: log.Partition{Topic: topic, Index: index}})
	})
	explicit, err := t.client.explicit.next() // version 2 of the protocol adds a partition only with records
	if err != nil {
		return err
	}
	f := &flight{identity: t.identity, coordinators: explicit}
	if err := f.addPartitions(ctx, batches); err != nil {
		return err
	}
	return t.end(ctx, commit)
}
