package mirror

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/pulsar"
)

// Store is a cluster that the mirror copies to.
type Store interface {
	Client
	// create creates a copy's topic, unless it exists. settings have Kafka's names.
	create(ctx context.Context, name string, partitions int32, replicas int16, settings map[string]string) (made bool, err error)
	// grow raises a copy's topic to a number of partitions, and to a size of batches.
	grow(ctx context.Context, name string, partitions int32, largest int) error
	// own returns the only writer of a copy. When it returns, everything in the copy is committed.
	own(ctx context.Context, id, name string, batch int32, logger hclog.Logger) (writer, error)
	// markEvery returns 0 if the cluster has transactions. Otherwise readers see what a writer gets as soon as it is stored, and
	// each partition's messages must end with a mark, and have one after about that many bytes.
	markEvery() int
}

// writer writes a copy.
type writer interface {
	Produce(ctx context.Context, messages []log.Message) error
	// CommitRecords returns nil when all messages are committed.
	CommitRecords(ctx context.Context) error
	Close()
}

// InKafka returns the Store of a Kafka cluster.
func InKafka(c *kafka.Client) Store { return kafkaStore{c} }

type kafkaStore struct{ *kafka.Client }

func (s kafkaStore) create(ctx context.Context, name string, partitions int32, replicas int16, settings map[string]string) (bool, error) {
	return s.CreateTopic(ctx, name, partitions, replicas, settings)
}

func (s kafkaStore) grow(ctx context.Context, name string, partitions int32, largest int) error {
	return s.GrowTopic(ctx, name, partitions, largest)
}

func (s kafkaStore) own(ctx context.Context, id, name string, batch int32, logger hclog.Logger) (writer, error) {
	w, err := kafka.NewRecordTransactor(ctx, s.Client, id, batch, logger)
	if err != nil {
		return nil, err
	}
	if err := w.EndHanging(ctx, name); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

func (kafkaStore) markEvery() int { return 0 }

// InPulsar returns the Store of a namespace. Its policies are those of the copies.
func InPulsar(c *pulsar.Client) Store { return pulsarStore{c} }

type pulsarStore struct{ *pulsar.Client }

func (s pulsarStore) create(ctx context.Context, name string, partitions int32, _ int16, _ map[string]string) (bool, error) {
	made, err := s.CreateTopic(ctx, name, partitions)
	if err != nil {
		return false, err
	}
	found, err := s.Describe(ctx, name)
	if why := found[name].Refused; why != nil {
		err = fmt.Errorf("the Pulsar topic %s can't hold a mirrored copy: %w", name, why)
	}
	return made, err
}

func (s pulsarStore) grow(ctx context.Context, name string, partitions int32, _ int) error {
	return s.GrowTopic(ctx, name, partitions)
}

func (s pulsarStore) own(ctx context.Context, _, name string, _ int32, _ hclog.Logger) (writer, error) {
	w, err := s.NewExclusiveWriter(ctx, name)
	return bundler{w}, err
}

func (pulsarStore) markEvery() int { return 256 << 10 }

// bundler stores records together with the mark that follows them, so a copy always ends with a mark.
type bundler struct{ *pulsar.Writer }

func (b bundler) Produce(ctx context.Context, messages []log.Message) error {
	first, sent := 0, map[int32]bool{}
	for i, m := range messages {
		if m.Headers[len(m.Headers)-1].Key != MarkHeader {
			continue
		}
		if sent[m.Partition] { // a bundle must not be stored if the one before it is refused
			if err := b.Flush(ctx); err != nil {
				return err
			}
			clear(sent)
		}
		sent[m.Partition] = true
		if err := b.WriteBundle(ctx, m.Partition, messages[first:i+1]); err != nil {
			return err
		}
		first = i + 1
	}
	if first < len(messages) {
		return fmt.Errorf("internal error: the last %d mirrored records for topic %s are not followed by a progress marker", len(messages)-first, messages[first].Topic)
	}
	return b.Flush(ctx)
}

func (bundler) CommitRecords(context.Context) error { return nil }
