// Package webhook posts each version of a row to an HTTP endpoint, at least once, with a key by which the endpoint can
// recognise duplicates.
//
// An endpoint keeps no cursor, so after a failure the whole open batch is written again. The node remembers which of its rows
// were delivered, and leaves those out. Only another node, or this one after a restart, repeats them.
package webhook

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/hang"
	"github.com/watershed-db/watershed/internal/lease"
	"github.com/watershed-db/watershed/internal/redial"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
)

// DeadLetters takes the rows that an endpoint does not.
type DeadLetters interface {
	// Send returns nil when the message is durable.
	Send(ctx context.Context, m log.Message) error
	Close()
}

// connections is how many requests a node has in progress to all its targets. That many connections stay open for the next window.
const connections = 512

// forgetAfter is how long the progress of an abandoned batch is kept.
const forgetAfter = time.Hour

// Opener opens the outlets of a node. It is safe for concurrent use.
type Opener struct {
	targets    sinks.Directory
	letters    DeadLetters
	rejects    *emit.Rejects
	client     *redial.Client
	leases     *lease.Pool // one for each request in progress
	firstPause time.Duration

	mu    sync.Mutex
	saved map[string]*progress // by outlets that were closed in the middle of a batch
}

// New returns an opener.
func New(targets sinks.Directory, letters DeadLetters, rejects *emit.Rejects) *Opener {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = connections, connections
	transport.DialContext = hang.DialTCP
	return &Opener{targets: targets, letters: letters, rejects: rejects, firstPause: firstPause, saved: map[string]*progress{},
		client: &redial.Client{Transport: transport, Timeout: requestTimeout}, leases: lease.NewPool(connections, connections)}
}

// Check implements emit.Checker.
func (o *Opener) Check(sink sinks.Sink) error {
	_, err := o.endpoint(sink)
	return err
}

func (o *Opener) endpoint(sink sinks.Sink) (*endpoint, error) {
	t, err := o.targets.Now().Lookup(sink.Kind(), sink.Target())
	if err != nil {
		return nil, err
	}
	return resolve(t, o.client)
}

// Open implements emit.Opener. It waits for the rest of the pause after a failure, so that the failure stays the reason why
// rows are held.
func (o *Opener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	out := &outlet{opener: o, spec: spec, sink: spec.Sinks[0].(sinks.WebhookSink)}
	out.progress = o.takeProgress(out.name(), spec.Memory)
	if spec.Epoch == 0 {
		return out, nil
	}
	var err error
	if wait := time.Until(out.notBefore); wait > 0 && !clock.Sleep(ctx, wait) {
		err = ctx.Err()
	} else {
		out.endpoint, err = o.endpoint(out.sink)
	}
	if err != nil {
		out.Close()
		return nil, err
	}
	return out, nil
}

// takeProgress returns what the last outlet of a name has left.
func (o *Opener) takeProgress(name string, memory budget.Memory) *progress {
	o.mu.Lock()
	defer o.mu.Unlock()
	for other, p := range o.saved {
		if time.Since(p.leftAt) > forgetAfter {
			o.forget(other)
		}
	}
	p := o.saved[name]
	if delete(o.saved, name); p == nil {
		p = newProgress(memory)
	}
	return p
}

func (o *Opener) saveProgress(name string, p *progress) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forget(name)
	p.leftAt, o.saved[name] = time.Now(), p
}

// forget drops the saved progress of a name, if there is any. o.mu is held.
func (o *Opener) forget(name string) {
	if p := o.saved[name]; p != nil {
		p.memory.Release()
		delete(o.saved, name)
	}
}

// Close closes idle connections, and the writer of dead letters.
func (o *Opener) Close() {
	o.client.CloseIdleConnections()
	o.letters.Close()
}
