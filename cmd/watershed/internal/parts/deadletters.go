package parts

import (
	"context"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// deadLetters writes dead letters to the region's log. It connects when the first one arrives.
type deadLetters struct {
	kafka *cluster

	mu       sync.Mutex
	producer *kafka.Producer
}

// Send implements webhook.DeadLetters.
func (l *deadLetters) Send(ctx context.Context, m log.Message) error { return l.produce(ctx, m) }

// Reject implements emit.DeadLetters.
func (l *deadLetters) Reject(ctx context.Context, messages []log.Message) error {
	own, err := l.kafka.log()
	if err != nil {
		return err
	}
	if err := deadletter.Create(ctx, own); err != nil {
		return err
	}
	if l.kafka.pulsar == nil {
		return l.produce(ctx, messages...)
	}
	w, err := deadletter.Transact(ctx, own, "", l.kafka.logger)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.Write(ctx, messages); err != nil {
		return err
	}
	return w.Commit(ctx, log.Cursor{})
}

func (l *deadLetters) produce(ctx context.Context, messages ...log.Message) error {
	p, err := l.connect()
	if err != nil {
		return err
	}
	return p.Produce(ctx, lists.Map(messages, func(m log.Message) log.Message { return deadletter.Fit(ctx, l.kafka.own, m) }))
}

func (l *deadLetters) connect() (*kafka.Producer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		return l.producer, nil
	}
	client, err := l.kafka.asKafka()
	if err == nil {
		l.producer, err = kafka.NewProducer(client, kafka.ProducerConfig{}, l.kafka.logger)
	}
	return l.producer, err
}

// Close closes the producer.
func (l *deadLetters) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		l.producer.Close()
	}
}

var _ coordinator.DeadLetters = (*cluster)(nil)

// CheckDeadLetters implements coordinator.DeadLetters. It opens a writer as a worker does, until that has once succeeded.
func (k *cluster) CheckDeadLetters(ctx context.Context) error {
	own, err := k.log()
	if err == nil {
		err = deadletter.Check(ctx, own)
	}
	if err == nil && !k.transacts.Load() {
		err = k.tryWriter(ctx, own)
		k.transacts.Store(err == nil)
	}
	if kafka.Denied(err) { // which includes log.ErrDenied of Pulsar
		return deadletter.Unwritable(err)
	}
	return nil
}

func (k *cluster) tryWriter(ctx context.Context, own log.Cluster) error {
	w, err := deadletter.Transact(ctx, own, k.trialID, k.logger)
	if err != nil {
		return err
	}
	defer w.Close()
	_, err = w.Cursors(ctx)
	return err
}
