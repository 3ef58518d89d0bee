package pulsar

import (
	"context"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// Try implements emit.Trier. A broker checks the rights when a producer connects.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	spec.Epoch = 1 // any but 0 connects, and none fences
	out, err := o.Open(ctx, spec)
	if err == nil {
		out.Close()
	}
	return err
}

// Ping implements emit.Pinger. Only the admin API answers without a topic, so without its URL only the secrets are read.
func (o *Opener) Ping(ctx context.Context, target string) error {
	c, err := o.client(sinks.PulsarSink{Namespace: target})
	if err != nil || o.targets.Now()[target]["admin_url"] == "" {
		return err
	}
	return c.Ping(ctx)
}
