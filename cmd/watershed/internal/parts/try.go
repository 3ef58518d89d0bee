package parts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/mirror/groups"
	"github.com/watershed-db/watershed/processor/emit"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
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

// ConsumerGroups implements standby.Logs.
func (k *cluster) ConsumerGroups(ctx context.Context, deployment string, of crdt.RegionID) (list []*watershedv1.ConsumerGroup, found bool, err error) {
	if k.pulsar != nil {
		return nil, false, nil
	}
	client, err := k.asKafka()
	if err != nil {
		return nil, false, err
	}
	now := time.Now()
	statuses, err := groups.Read(ctx, client, deployment, of, now)
	if errors.Is(err, groups.ErrOff) || errors.Is(err, log.ErrDenied) { // without translation, no ACL covers its topic
		return nil, false, nil
	}
	for _, s := range statuses {
		list = append(list, &watershedv1.ConsumerGroup{
			Group: s.Group, Topic: s.Topic, Origin: string(of), State: string(s.State), AgeMs: s.Age(now).Milliseconds(), Lag: s.Lag, Detail: s.Detail,
		})
	}
	return list, true, err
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
