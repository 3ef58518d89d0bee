package parts

import (
	"context"
	"sync"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/files"
	"github.com/watershed-db/watershed/processor/emit/postgres"
	"github.com/watershed-db/watershed/processor/emit/webhook"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/config"
)

func postgresOpener(t config.Targets, rejects *emit.Rejects) emit.Opener {
	named := map[string]log.Secret{}
	for _, p := range t.Postgres {
		named[p.Name] = log.Secret(p.DSN)
	}
	return postgres.New(named, rejects)
}

func filesOpener(t config.Targets, rejects *emit.Rejects) emit.Opener {
	named := map[string]string{}
	for _, f := range t.Files {
		named[f.Name] = f.URL
	}
	return files.New(named, rejects)
}

func webhookOpener(t config.Targets, k *cluster, rejects *emit.Rejects) emit.Opener {
	named := map[string]webhook.Target{}
	for _, w := range t.Webhook {
		named[w.Name] = webhook.Target{URL: w.URL, Authorization: log.Secret(w.Authorization), SigningKey: log.Secret(w.SigningKey)}
	}
	return webhook.New(named, &letters{kafka: k}, rejects)
}

// Check implements emit.Checker.
func (s sinks) Check(sink job.Sink) error {
	if c, ok := s[sink.Kind()].(emit.Checker); ok {
		return c.Check(sink)
	}
	return nil
}

// letters writes dead letters to the region's Kafka. It connects when the first one arrives.
type letters struct {
	kafka *cluster

	mu       sync.Mutex
	producer *kafka.Producer
}

// Send implements webhook.Letters.
func (l *letters) Send(ctx context.Context, m log.Message) error {
	p, err := l.connect()
	if err != nil {
		return err
	}
	return p.Produce(ctx, []log.Message{m})
}

func (l *letters) connect() (*kafka.Producer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		return l.producer, nil
	}
	client, err := l.kafka.now()
	if err == nil {
		l.producer, err = kafka.NewProducer(client, kafka.ProducerConfig{}, l.kafka.logger)
	}
	return l.producer, err
}

// Close implements webhook.Letters.
func (l *letters) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producer != nil {
		l.producer.Close()
	}
}

// Place implements emit.Locator.
func (s sinks) Place(sink job.Sink) string {
	if l, ok := s[sink.Kind()].(emit.Locator); ok {
		return l.Place(sink)
	}
	return ""
}
