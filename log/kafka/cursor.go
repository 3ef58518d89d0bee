package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
)

// CursorTopic is a topic without records. Cursors are committed for it, so that no tool mistakes them for lagging
// consumers.
const CursorTopic = "watershed-cursors"

// UseCursorTopic makes CursorTopic, unless it exists. From then on Transactors move their cursors there as they commit.
// Until then, and when somebody has deleted the topic, a cursor lies beside the topic that its records go to.
func (c *Client) UseCursorTopic(ctx context.Context) error {
	if c.usesCursorTopic.Load() {
		return nil
	}
	_, err := c.CreateTopic(ctx, CursorTopic, 1, 0, nil)
	found, lookErr := c.lookUp(kadm.WithAuthorizedOps(ctx), CursorTopic)
	t, there := found[CursorTopic]
	switch { // who may not make it may use one that is there
	case lookErr != nil || !there:
		return errors.Join(err, lookErr)
	case t.Err != nil:
		return fmt.Errorf("look up topic %s: %w", CursorTopic, t.Err)
	case !may(kadm.OpRead, t.AuthorizedOperations):
		return fmt.Errorf("%w: grant Read on topic %s. Sinks record their progress as consumer group offsets of that topic", ErrRefused, CursorTopic)
	}
	c.usesCursorTopic.Store(true)
	return nil
}

// Cursors implements log.Transactor. They are sorted by topic.
func (t *Transactor) Cursors(ctx context.Context) (list []log.Cursor, err error) {
	t.resume(ctx)
	defer t.rest()
	if err := t.readCursors(ctx); err != nil {
		return nil, err
	}
	for _, topic := range lists.SortedKeys(t.cursors) {
		list = append(list, log.Cursor{Topic: topic, Text: t.cursors[topic]})
	}
	return list, nil
}

// readCursors sets t.cursors. It waits for a transaction that is being ended, except for the first cursor beside a topic: Kafka
// does not list that until then. A new Transactor sees every cursor.
func (t *Transactor) readCursors(ctx context.Context) error {
	ctx, cancel := stepContext(ctx)
	defer cancel()
	var unstable error
	for {
		found, err := kadm.NewClient(t.cl).FetchOffsets(kadm.RequireStable(ctx), t.id)
		if err == nil {
			err = found.Error()
		}
		if errors.Is(err, kerr.UnstableOffsetCommit) {
			unstable = err
			if err := t.commitHangingCursor(ctx); err != nil {
				return fmt.Errorf("end a hanging transaction of transactional id %s: %w", t.id, asTransactorError(ctx, err))
			}
		}
		switch {
		case errors.Is(err, kerr.GroupIDNotFound):
			found = nil
		case kerr.IsRetriable(err) && clock.Sleep(ctx, concurrentPause): // the transaction is not ended yet, or the coordinator moves
			continue
		case unstable != nil && ctx.Err() != nil:
			return fmt.Errorf("read the sink's committed position for transactional id %s: the cluster has not ended the previous transaction: %w", t.id, unstable)
		case err != nil:
			return fmt.Errorf("read the sink's committed position for transactional id %s: %w", t.id, asTransactorError(ctx, err))
		}
		t.cursors = map[string]string{}
		last := noCursor
		found.Each(func(o kadm.OffsetResponse) {
			if o.Partition == 0 && o.At >= 0 {
				t.cursors[o.Topic] = o.Metadata
				last = max(last, stamp(o.LeaderEpoch))
			}
		})
		if t.inherited == nil {
			t.inherited = &last
		}
		return nil
	}
}

// cursorTopics returns the topics beside which the next cursor is written, for records that go to a topic. Where a cursor lies already, it is
// overwritten: an old one must never outrank a newer one.
func (t *Transactor) cursorTopics(ctx context.Context, topic string) ([]string, error) {
	if t.cursors == nil {
		if err := t.readCursors(ctx); err != nil {
			return nil, err
		}
	}
	to := topic
	if t.client.usesCursorTopic.Load() {
		to = CursorTopic
	}
	list := []string{to}
	for _, other := range []string{topic, CursorTopic} {
		if _, lies := t.cursors[other]; lies && other != to {
			list = append(list, other)
		}
	}
	return list, nil
}

// removeTries is how often the removal of old cursors may fail before they are left where they are.
const removeTries = 3

// cursorCommitted notes a cursor that was committed. If it lies apart, those beside other topics are removed. If that fails, the next
// commit writes them as well and tries again, removeTries times in all.
func (t *Transactor) cursorCommitted(ctx context.Context, beside []string, cursor string) {
	for _, topic := range beside {
		t.cursors[topic] = cursor
	}
	if beside[0] != CursorTopic || len(t.cursors) == 1 || t.failed == removeTries {
		return
	}
	err := t.readCursors(ctx) // waits until the transaction is ended: what it has still to write would come back
	if err == nil && t.cursors[CursorTopic] != cursor {
		return // another writer has taken over
	}
	old := make(kadm.TopicsSet)
	for topic := range t.cursors {
		if topic != CursorTopic {
			old.Add(topic, 0)
		}
	}
	if err == nil {
		var removed kadm.DeleteOffsetsResponses
		if removed, err = kadm.NewClient(t.cl).DeleteOffsets(ctx, t.id, old); err == nil {
			err = removed.Error()
		}
	}
	if err == nil {
		t.cursors = map[string]string{CursorTopic: cursor}
		return
	}
	t.failed++
	if t.failed == removeTries {
		t.client.logger.Warn("old cursors can't be removed: lag tools show them as lag", "group", t.id, "topics", lists.SortedKeys(old),
			"error", err)
	}
}

func (t *Transactor) commitOffset(ctx context.Context, beside []string, cursor string) error {
	return retryWhileConcurrent(ctx, func() error {
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.id, t.producer, t.epoch, t.id
		for _, topic := range beside {
			partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
			partition.Metadata, partition.LeaderEpoch = &cursor, int32(t.stamp())
			of := kmsg.NewTxnOffsetCommitRequestTopic()
			of.Topic, of.Partitions = topic, append(of.Partitions, partition)
			req.Topics = append(req.Topics, of)
		}
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err := kerr.ErrorForCode(p.ErrorCode)
				if err != nil && (t.Topic == beside[0] || !errors.Is(err, kerr.UnknownTopicOrPartition)) { // a topic that is gone needs no cursor
					return fmt.Errorf("beside topic %s: %w", t.Topic, err)
				}
			}
		}
		return nil
	})
}
