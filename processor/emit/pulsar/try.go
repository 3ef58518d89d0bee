package pulsar

import (
	"context"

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
