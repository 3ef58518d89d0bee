// Package regionlog connects commands to a region's log, whether that is Kafka or Pulsar.
package regionlog

import (
	"context"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/region/base/config"
)

// Log is a region's Kafka, or its Pulsar if that is set.
type Log struct {
	Kafka  config.Kafka
	Pulsar *config.Pulsar
}

func (r Log) String() string {
	if r.Pulsar != nil {
		return r.Pulsar.URL
	}
	return strings.Join(r.Kafka.Brokers, ",")
}

// Client is a client of either kind.
type Client = mirror.Client

// Dial waits until a broker answers. It fails if one refuses this client.
func (r Log) Dial(ctx context.Context, logger hclog.Logger) (Client, error) {
	if r.Pulsar != nil {
		return pulsar.Dial(ctx, parts.PulsarConfig(r.Pulsar), logger)
	}
	if err := config.ValidateKafka(r.Kafka); err != nil {
		return nil, err
	}
	return kafka.Dial(ctx, r.Kafka, logger)
}

// StoreOf returns a cluster as mirrors write to it.
func StoreOf(client Client) mirror.Store {
	if c, ok := client.(*pulsar.Client); ok {
		return mirror.InPulsar(c)
	}
	return mirror.InKafka(client.(*kafka.Client))
}

// Producer writes messages, and waits until they are durable.
type Producer interface {
	Produce(ctx context.Context, messages []log.Message) error
	Close()
}

// NewProducer returns a producer for a topic.
func NewProducer(ctx context.Context, client Client, topic string, logger hclog.Logger) (Producer, error) {
	if c, ok := client.(*pulsar.Client); ok {
		return c.NewWriter(ctx, topic)
	}
	return kafka.NewProducer(client.(*kafka.Client), kafka.ProducerConfig{}, logger)
}
