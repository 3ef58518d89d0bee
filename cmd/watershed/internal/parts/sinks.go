package parts

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/config"
)

// sinks has an opener for each kind of sink.
type sinks map[string]emit.Opener

// openers returns the openers of a node. None of them connects before it opens an outlet.
func openers(c config.Config, kafka *cluster, rejects *emit.Rejects) sinks {
	return sinks{
		job.KafkaKind: kafka,
		"postgres":    postgresOpener(c.Targets, rejects),
		"files":       filesOpener(c.Targets, rejects),
		"webhook":     webhookOpener(c.Targets, kafka, rejects),
	}
}

// Open implements emit.Opener.
func (s sinks) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	kind := spec.Sinks[0].Kind()
	if s[kind] == nil {
		return nil, fmt.Errorf("this build can't write to a %s sink", kind)
	}
	return s[kind].Open(ctx, spec)
}

// close closes the openers that keep connections.
func (s sinks) close() {
	for _, o := range s {
		if c, ok := o.(interface{ Close() }); ok {
			c.Close()
		}
	}
}
