package parts

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/files"
	"github.com/watershed-db/watershed/processor/emit/mysql"
	"github.com/watershed-db/watershed/processor/emit/postgres"
	"github.com/watershed-db/watershed/processor/emit/pulsar"
	"github.com/watershed-db/watershed/processor/emit/valkey"
	"github.com/watershed-db/watershed/processor/emit/webhook"
	"github.com/watershed-db/watershed/processor/migrate/retyped"
	"github.com/watershed-db/watershed/region/base/config"
)

// openers has the driver of each kind in sinks.Kinds, by the kind's name.
type openers map[string]emit.Opener

// directory has the targets of one kind that are in force.
type directory struct {
	inForce *atomic.Pointer[config.Config]
	kind    string
}

// Now implements sinks.Directory.
func (d directory) Now() sinks.Targets { return d.inForce.Load().Targets.Of(d.kind) }

// newOpeners returns the openers of a node. None of them connects before it opens an outlet.
func newOpeners(inForce *atomic.Pointer[config.Config], kafka *cluster, rejects *emit.Rejects, logger hclog.Logger) openers {
	of := func(kind string) directory { return directory{inForce, kind} }
	return openers{
		"kafka":    kafka,
		"postgres": postgres.New(of("postgres"), rejects),
		"mysql":    mysql.New(of("mysql"), &deadLetters{kafka: kafka}, rejects),
		"files":    files.New(of("files"), &deadLetters{kafka: kafka}, rejects),
		"webhook":  webhook.New(of("webhook"), &deadLetters{kafka: kafka}, rejects),
		"valkey":   valkey.New(of("valkey")),
		"pulsar":   pulsar.New(of("pulsar"), logger),
	}
}

// Open implements emit.Opener.
func (o openers) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	kind := spec.Sinks[0].Kind()
	if o[kind] == nil {
		return nil, fmt.Errorf("this build can't write to a %s sink: upgrade this node, or give the job another kind of sink", kind)
	}
	return o[kind].Open(ctx, withDocuments(ctx, spec))
}

// withDocuments tells the driver of PostgreSQL which texts are JSON. That of MySQL has the server parse any text.
func withDocuments(ctx context.Context, spec emit.Spec) emit.Spec {
	if sink, ok := spec.Sinks[0].(sinks.PostgresSink); ok {
		types := retyped.Columns(context.WithoutCancel(ctx), spec.Stage.Plan) // half an answer would change rows
		spec.Documents = spec.Stage.Plan.JSONMembers(types, sink.ParsesTexts)
	}
	return spec
}

// Read implements emit.Readable.
func (o openers) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	kind := spec.Sinks[0].Kind()
	if r, ok := o[kind].(emit.Readable); ok {
		return r.Read(ctx, withDocuments(ctx, spec))
	}
	return nil, fmt.Errorf("%w: Watershed can only write to a %s sink, so it can't compare the sink's rows with the job's results", emit.ErrUnreadable, kind)
}

// Check implements emit.Checker.
func (o openers) Check(sink sinks.Sink) error {
	if c, ok := o[sink.Kind()].(emit.Checker); ok {
		return c.Check(sink)
	}
	return nil
}

// Fit implements emit.Fitter.
func (o openers) Fit(ctx context.Context, spec emit.Spec) error {
	if f, ok := o[spec.Sinks[0].Kind()].(emit.Fitter); ok {
		return f.Fit(ctx, spec)
	}
	return nil
}

// Place implements emit.Locator.
func (o openers) Place(sink sinks.Sink) string {
	if l, ok := o[sink.Kind()].(emit.Locator); ok {
		return l.Place(sink)
	}
	return ""
}

// close closes the openers that keep connections.
func (o openers) close() {
	for _, opener := range o {
		if c, ok := opener.(interface{ Close() }); ok {
			c.Close()
		}
	}
}
