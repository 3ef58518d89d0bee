package kafka_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// largeBatches writes rounds of one large batch to each partition, and returns the partitions' first positions and the number of records.
func (c *cluster) largeBatches(t *testing.T, topic string, partitions int32, rounds int) (first []log.Position, records int) {
	t.Helper()
	producer, random := c.producer(t), rand.NewChaCha8([32]byte{})
	var round []log.Message
	for p := range partitions {
		first = append(first, log.Position{Partition: log.Partition{Topic: topic, Index: p}})
		round = append(round, log.Message{Topic: topic, Partition: p, Value: make([]byte, 20<<10)})
		_, _ = random.Read(round[p].Value) // never fails
	}
	for range rounds {
		check(t, "produce", producer.Produce(t.Context(), round))
	}
	return first, rounds * len(round)
}

// Behind a load balancer, brokers share an address. A fetch from one of them must not release what another one has sent.
func TestBrokersBehindOneAddressDoNotReleaseEachOthersResponses(t *testing.T) {
	const brokers = 3
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.MaxVersions(kversion.V3_9_0()))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	first, records := c.largeBatches(t, c.topic(t, brokers), brokers, 60)

	told, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.raw)
	check(t, "ask for the metadata", err)
	only := told.Brokers[0]
	told.Brokers = make([]kmsg.MetadataResponseBroker, brokers)
	for id := range int32(brokers) {
		told.Brokers[id] = only
		told.Brokers[id].NodeID, told.Topics[0].Partitions[id].Leader = id, id
	}
	fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := *told
		answer.SetVersion(r.GetVersion())
		return &answer, nil, true
	})

	r := newCluster(t, fake.ListenAddrs()).reader(t, kafka.ConsumerConfig{MaxPartitionBytes: 70 << 10})
	check(t, "assign", errors.Join(r.Assign(t.Context(), first...)...))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for records > 0 {
		batches, err := r.Poll(ctx, 1) // so that responses wait in the client
		check(t, "poll", err)
		for _, b := range batches {
			check(t, "read", b.Err)
			records -= len(b.Records)
		}
	}
}

func TestTheBypassCanBeTurnedOff(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	first, records := c.largeBatches(t, c.topic(t, 1), 1, 3)
	for _, off := range []bool{false, true} {
		c.client, err = kafka.Dial(t.Context(), kafka.Config{Brokers: c.addrs, DisableBypass: off}, logtest.Logger(t))
		check(t, "dial", err)
		t.Cleanup(c.client.Close)
		r := c.reader(t, kafka.ConsumerConfig{})
		check(t, "assign", r.Assign(t.Context(), first...)[0])
		logtest.Read(t, r, records)
		if _, bypassed := r.Held(); (bypassed == 0) != off {
			t.Errorf("turned off: %t, and %d bytes have bypassed the client", off, bypassed)
		}
	}
}
