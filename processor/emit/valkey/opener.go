// Package valkey keeps a job's current rows as hashes in a server of Valkey or Redis.
//
// The server has no transactions that could be undone, so readers see rows before their batch is committed. A script (write.lua) checks
// the outlet's right to write, skips versions that rank lower, and moves the cursor last.
//
// A server may lose its last writes, or all. Each call counts a serial number in the outlet's head, so the next call notices any loss
// and fails. The cursor that is left then tells region/flow/emission whether the sink has to be filled again.
package valkey

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/internal/hang"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// Opener opens the outlets of a node. It is safe for concurrent use.
type Opener struct {
	targets sinks.Directory

	mu          sync.Mutex
	connections map[secrets]*connection // so that outlets that open after a secret has changed use the new one
	watches     map[string]*hang.Watch  // by address
}

// New returns an opener.
func New(targets sinks.Directory) *Opener {
	return &Opener{targets: targets, connections: map[secrets]*connection{}, watches: map[string]*hang.Watch{}}
}

// Check implements emit.Checker.
func (o *Opener) Check(sink sinks.Sink) error {
	_, err := o.configure(sink)
	return err
}

// Place implements emit.Locator.
func (o *Opener) Place(sink sinks.Sink) string {
	s, err := o.configure(sink)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s/%s/%d", s.options.InitAddress[0], s.options.Sentinel.MasterSet, s.options.SelectDB)
}

// Fit implements emit.Fitter. A select's row can only replace one that is named by the same columns.
func (o *Opener) Fit(_ context.Context, spec emit.Spec) error {
	mine := newLayout(spec)
	for _, other := range spec.Others() {
		theirs := newLayout(emit.Spec{Stage: other, Sinks: other.Plan.Emit.SinksOf(sinks.OutletOf(mine.sink))})
		selects := spec.Selects() || theirs.spec.Selects()
		if selects && mine.sink.Addressed && mine.pattern() != theirs.pattern() {
			return fmt.Errorf("%w: the existing Valkey keys are named %s, and this job's would be named %s: give the sink another prefix",
				emit.ErrShape, theirs.pattern(), mine.pattern())
		}
	}
	return nil
}

// configure reads the secrets of a sink's target again.
func (o *Opener) configure(sink sinks.Sink) (*server, error) {
	name := sink.(sinks.ValkeySink).Server
	target, err := o.targets.Now().Lookup(sink.Kind(), name)
	if err != nil {
		return nil, err
	}
	s, err := readServer(target)
	if err != nil {
		return nil, fmt.Errorf("target %s: %w", name, err)
	}
	return s, nil
}

// Open implements emit.Opener.
func (o *Opener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	s, err := o.configure(spec.Sinks[0])
	if err != nil {
		return nil, err
	}
	out := &outlet{layout: newLayout(spec), conn: o.acquire(s)}
	if err = out.conn.await(ctx); err == nil {
		err = out.open(ctx)
	}
	if err != nil {
		out.Close()
		return nil, err
	}
	return out, nil
}
