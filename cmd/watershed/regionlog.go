package main

import (
	"context"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/region/config"
)

// regionLog is a region's Kafka, or its Pulsar if that is set.
type regionLog struct {
	kafka  config.Kafka
	pulsar *config.Pulsar
}

func (r regionLog) String() string {
	if r.pulsar != nil {
		return r.pulsar.URL
	}
	return strings.Join(r.kafka.Brokers, ",")
}

// logClient is a client of either kind.
type logClient = mirror.Client

// dial waits until a broker answers. It fails if one refuses this client.
func (r regionLog) dial(ctx context.Context, logger hclog.Logger) (logClient, error) {
	if r.pulsar != nil {
		return pulsar.Dial(ctx, parts.PulsarConfig(r.pulsar), logger)
	}
	if err := config.ValidateKafka(r.kafka); err != nil {
		return nil, err
	}
	return kafka.Dial(ctx, r.kafka, logger)
}

// storeOf returns a cluster as mirrors write to it.
func storeOf(client logClient) mirror.Store {
	if c, ok := client.(*pulsar.Client); ok {
		return mirror.InPulsar(c)
	}
	return mirror.InKafka(client.(*kafka.Client))
}

// producer writes messages, and waits until they are durable.
type producer interface {
	Produce(ctx context.Context, messages []log.Message) error
	Close()
}

func newProducer(ctx context.Context, client logClient, topic string, logger hclog.Logger) (producer, error) {
	if c, ok := client.(*pulsar.Client); ok {
		return c.NewWriter(ctx, topic)
	}
	return kafka.NewProducer(client.(*kafka.Client), kafka.ProducerConfig{}, logger)
}
