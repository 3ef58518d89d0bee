package parts

import (
	"context"
	"sync"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/deadletter"
)

// deadLetters writes dead letters to the region's Kafka. It connects when the first one arrives.
type deadLetters struct {
	kafka *cluster

	mu       sync.Mutex
	producer *kafka.Producer
}

// Send implements webhook.DeadLetters.
func (l *deadLetters) Send(ctx context.Context, m log.Message) error {
	p, err := l.connect()
	if err != nil {
		return err
	}
	return p.Produce(ctx, []log.Message{deadletter.Fit(ctx, l.kafka.own, m)})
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

// Close implements webhook.DeadLetters.
func (l *deadLetters) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		l.producer.Close()
	}
}
