package parts

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/processor/emit"
)

// Try implements emit.Trier.
func (o openers) Try(ctx context.Context, spec emit.Spec) error {
	kind := spec.Sinks[0].Kind()
	t, ok := o[kind].(emit.Trier)
	if !ok {
		return fmt.Errorf("this build can't write to a %s sink: upgrade this node, or give the job another kind of sink", kind)
	}
	return t.Try(ctx, spec)
}

// Try implements emit.Trier.
func (k *cluster) Try(ctx context.Context, spec emit.Spec) error {
	if _, err := k.asKafka(); err != nil {
		return err
	}
	return k.outlets.Try(ctx, spec)
}

// TrySource implements standby.Logs.
func (k *cluster) TrySource(ctx context.Context, topic string) (found bool, err error) {
	if err := k.tryRead(ctx, topic); err != nil {
		return false, err
	}
	known, err := k.Describe(ctx, topic)
	if err != nil {
		return false, err
	}
	if known[topic].Partitions == 0 {
		return false, known[topic].Refused
	}
	return true, nil
}

// TryCopy implements standby.Logs.
func (k *cluster) TryCopy(ctx context.Context, of crdt.RegionID, topic string, partitions int32) (found bool, err error) {
	client, err := k.now()
	if err != nil {
		return false, err
	}
	if err := k.tryRead(ctx, mirror.Topic(of, topic)); err != nil {
		return false, err
	}
	return mirror.NewCopies(client, of).Try(ctx, topic, partitions, time.Now())
}

// tryRead asks Kafka for this node's rights. Pulsar does not list them.
func (k *cluster) tryRead(ctx context.Context, topic string) error {
	if k.pulsar != nil {
		return nil
	}
	client, err := k.asKafka()
	if err != nil {
		return err
	}
	return client.TryRead(ctx, topic)
}
