package topic

import (
	"context"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
)

// Inspect implements emit.Inspector. A topic's layout is the latest schema of its subject, or else that of a recent row.
func (k *Opener) Inspect(ctx context.Context, spec emit.Spec) (emit.Layout, error) {
	sink := spec.Sinks[0].(job.KafkaSink)
	if !sink.HasSchema() {
		topic := stored.Topic{Cluster: k.cluster, Name: sink.Topic, Memory: spec.Memory}
		return topic.Layout(ctx, spec.Stage.Plan.Name)
	}
	if k.Registry == nil {
		return nil, noRegistry(sink.Topic, sink.Format)
	}
	latest, err := k.Registry.Latest(ctx, subjectOf(sink))
	if latest == nil || len(latest.Types) == 0 {
		return nil, err
	}
	return func(spec emit.Spec) (m emit.Mismatch) {
		rows, err := k.rowsOf(spec.Stage, sink)
		m.ChangedIf(err != nil || rows.Schema.Types[0].Written() != latest.Types[0].Written())
		return m
	}, nil
}
