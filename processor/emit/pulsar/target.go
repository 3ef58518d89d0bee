package pulsar

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// target reads a topic back.
type target struct {
	stored.Topic
	spec emit.Spec
}

// Read implements emit.Readable. It needs what a source does: a topic without retention forgets what its consumers have taken, and
// only the brokers' index shows that a reader has missed nothing.
func (o *Opener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	sink := spec.Sinks[0].(sinks.PulsarSink)
	if o.targets.Now()[sink.Namespace]["admin_url"] == "" {
		return nil, stored.Unreadable(errors.New("target "+sink.Namespace+" has no admin_url"), "give it one")
	}
	c, err := o.client(sink)
	if err != nil {
		return nil, err
	}
	found, err := c.Describe(ctx, sink.Topic)
	if err != nil {
		return nil, err
	}
	if refused := found[sink.Topic].Refused; refused != nil {
		return nil, stored.Unreadable(refused, "set topic "+sink.Topic+" up as for a source")
	}
	return &target{Topic: stored.Topic{Cluster: c, Name: sink.Topic, Memory: spec.Memory}, spec: spec}, nil
}

// Scan implements emit.Target.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	row := stored.NewJSON(t.spec)
	return t.Records(ctx, func(r *log.Record) error {
		if !row.ReadRanked(r.Value) {
			return nil
		}
		return see(&row.Held)
	})
}

// Expect implements emit.Target.
func (t *target) Expect(_ context.Context, rows []rows.Row) ([]emit.Expected, error) {
	return stored.ExpectJSON(t.spec.Stage, rows), nil
}
