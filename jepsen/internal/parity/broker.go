package parity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
	"github.com/watershed-db/watershed/log/embedded"
)

// broker is the Kafka of one region, with a read_committed consumer of all sinks.
type broker struct {
	kafka        *embedded.Broker
	client       *kgo.Client
	stopConsumer func()

	mu         sync.Mutex
	pause      int
	output     Output
	lastActive time.Time // when a batch was last written, or a record last arrived
	err        error     // the consumer's first
}

// startBroker starts the broker of one of several regions. It has every sink, and its share of each input's partitions.
func startBroker(ctx context.Context, scenarios []*scenario.Scenario, regions int) (*broker, error) {
	kafka, err := embedded.Start(embedded.Config{})
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(250*time.Millisecond))
	if err != nil {
		kafka.Close()
		return nil, err
	}
	b := &broker{kafka: kafka, client: client, output: Output{}}
	b.stopConsumer = clock.Beside(ctx, b.consume)

	var sinks []string
	for _, s := range scenarios {
		for _, input := range s.Inputs {
			err = errors.Join(err, b.createTopic(ctx, input.Name, input.Partitions/regions))
		}
		for _, sink := range s.Sinks {
			err = errors.Join(err, b.createTopic(ctx, sink.Name, sink.Partitions))
			sinks = append(sinks, sink.Name)
		}
	}
	if err != nil {
		b.close()
		return nil, err
	}
	client.AddConsumeTopics(sinks...)
	return b, nil
}

func (b *broker) createTopic(ctx context.Context, name string, partitions int) error {
	forever := map[string]*string{"retention.ms": kadm.StringPtr("-1")}
	if _, err := kadm.NewClient(b.client).CreateTopic(ctx, int32(partitions), 1, forever, name); err != nil {
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	return nil
}

func (b *broker) address() string {
	return b.kafka.Addrs()[0]
}

func (b *broker) close() {
	b.stopConsumer()
	b.client.Close()
	b.kafka.Close()
}

func (b *broker) consume(ctx context.Context) {
	for {
		fetches := b.client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		b.add(fetches)
	}
}

func (b *broker) add(fetches kgo.Fetches) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		b.err = fetches.Err()
	}
	for _, record := range fetches.Records() {
		b.output[record.Topic] = append(b.output[record.Topic], Record{Pause: b.pause, Key: normalize(record.Key), Value: normalize(record.Value)})
		b.lastActive = time.Now()
	}
}

// beginPause makes all records that arrive from now on belong to that pause.
func (b *broker) beginPause(pause int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pause = pause
	b.lastActive = time.Now()
}

// observe returns what the sinks have now, and for how long nothing has happened.
func (b *broker) observe() (output Output, silence time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.output), time.Since(b.lastActive), b.err
}

// writeBatch writes the batch before a pause. The partitions of each input are dealt to the brokers in turn.
func writeBatch(ctx context.Context, brokers []*broker, scenarios []*scenario.Scenario, pause int) error {
	now := time.Now()
	shares := make([][]*kgo.Record, len(brokers))
	for _, s := range scenarios {
		for _, record := range s.Batches[pause-1] {
			region := record.Partition % len(brokers)
			shares[region] = append(shares[region], &kgo.Record{
				Topic:     record.Topic,
				Partition: int32(record.Partition / len(brokers)),
				Key:       bytesOrNil(record.Key),
				Value:     bytesOrNil(record.Value),
				Timestamp: now.Add(-record.Age),
			})
		}
	}
	// A record of one region can cause a row in another, so all brokers enter the pause before any gets its records.
	for _, b := range brokers {
		b.beginPause(pause)
	}
	for region, b := range brokers {
		if err := b.client.ProduceSync(ctx, shares[region]...).FirstErr(); err != nil {
			return fmt.Errorf("write batch %d: %w", pause, err)
		}
	}
	return nil
}

func bytesOrNil(text string) []byte {
	if text == "" {
		return nil
	}
	return []byte(text)
}
