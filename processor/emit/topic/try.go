package topic

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// Try implements emit.Trier. It begins to write under an id that no outlet has, and that the same ACLs cover.
func (k *Opener) Try(ctx context.Context, spec emit.Spec) error {
	sink := spec.Sinks[0].(sinks.KafkaSink)
	found, err := k.cluster.Describe(ctx, sink.Topic)
	switch t := found[sink.Topic]; {
	case err != nil:
		return err
	case t.Partitions == 0 && t.Refused != nil:
		return fmt.Errorf("grant Write and Read on topic %s: %w", sink.Topic, t.Refused)
	case t.Partitions == 0:
		return fmt.Errorf("topic %s does not exist: create it", sink.Topic)
	case t.ReadOnly:
		return fmt.Errorf("grant Write on topic %s", sink.Topic)
	case sink.ByShard() && int(t.Partitions) < spec.Shards:
		return fmt.Errorf("topic %s has %d partitions, but a sink with `partition_by: shard` needs %d, one for each shard: add partitions to the topic", sink.Topic, t.Partitions, spec.Shards)
	}
	t, err := k.cluster.Transact(ctx, spec.ID()+"-trial", k.logger)
	if err != nil {
		return err
	}
	defer t.Close()
	if _, err := t.Cursors(ctx); err != nil {
		return err
	}
	return k.Fit(ctx, spec)
}
