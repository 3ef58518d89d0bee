// Package pulsar writes each version of a row to a topic of Apache Pulsar, at least once.
//
// Readers get the messages that the client library has aborted, so the sink has no transactions, keeps no cursor and fences nobody.
// After a failure the open batch is sent again, and consumers go by the rank that each row carries.
package pulsar

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/hang"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// Opener opens the outlets of a node. It is safe for concurrent use.
type Opener struct {
	targets sinks.Directory
	logger  hclog.Logger

	mu      sync.Mutex
	clients map[place]*client
	left    map[*client]*time.Timer // those that have hung, until they are closed
}

// place is a target as its secrets are now. A client reads the other secrets again itself.
type place struct {
	pulsar.Config
	authorities string
}

// New returns an opener.
func New(targets sinks.Directory, logger hclog.Logger) *Opener {
	return &Opener{targets: targets, logger: logger, clients: map[place]*client{}, left: map[*client]*time.Timer{}}
}

// Check implements emit.Checker.
func (o *Opener) Check(sink sinks.Sink) error {
	_, err := o.find(sink)
	return err
}

// Place implements emit.Locator.
func (o *Opener) Place(sink sinks.Sink) string {
	p, _ := o.find(sink) // it has no namespace then
	return p.Namespace()
}

// find reads the secrets of a sink's target again.
func (o *Opener) find(sink sinks.Sink) (p place, err error) {
	name := sink.(sinks.PulsarSink).Namespace
	t, err := o.targets.Now().Lookup(sink.Kind(), name)
	if err != nil {
		return p, err
	}
	p.Token, p.CA, p.Cert, p.Key = log.Secret(t["token"]), log.Secret(t["ca"]), log.Secret(t["certificate"]), log.Secret(t["key"])
	p.URL, err = log.Secret(t["url"]).Resolve()
	if err == nil && t["admin_url"] != "" {
		p.AdminURL, err = log.Secret(t["admin_url"]).Resolve()
	}
	if err == nil && p.CA != "" {
		p.authorities, err = p.CA.Resolve()
	}
	if err == nil {
		err = p.Validate()
	}
	if err != nil {
		return place{}, fmt.Errorf("target %s: %w", name, err)
	}
	return p, nil
}

func (o *Opener) client(sink sinks.Sink) (*client, error) {
	p, err := o.find(sink)
	if err != nil {
		return nil, err
	}
	return o.clientAt(p)
}

func (o *Opener) clientAt(p place) (*client, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.clients[p] == nil {
		c, err := pulsar.New(p.Config, o.logger)
		if err != nil {
			return nil, err
		}
		o.clients[p] = &client{Client: c, place: p}
	}
	return o.clients[p], nil
}

// Open implements emit.Opener.
func (o *Opener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	out := &outlet{opener: o, spec: spec, memory: budget.In(spec.Memory), headers: []crdt.Header{{Key: "job", Value: []byte(spec.Stage.Plan.Name)}}}
	if spec.Epoch == 0 { // there is no earlier outlet to end
		return out, nil
	}
	c, err := o.client(spec.Sinks[0])
	if err != nil {
		return nil, err
	}
	out.client = c
	err = out.watched(ctx, false, func(ctx context.Context) (err error) {
		out.writer, err = c.NewWriter(ctx, spec.Sinks[0].(sinks.PulsarSink).Topic)
		return err
	})
	if err != nil {
		return nil, err
	}
	out.writer.KeepKeysApart()
	out.writer.OnConfirm(out.progress)
	return out, nil
}

// Close closes the connections.
func (o *Opener) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range o.clients {
		c.Close()
	}
	clear(o.clients)
	for c, closing := range o.left {
		closing.Stop()
		c.Close()
	}
	clear(o.left)
}

// outlet sends rows while they are written.
type outlet struct {
	opener  *Opener
	spec    emit.Spec
	headers []crdt.Header
	writer  *pulsar.Writer            // nil under epoch 0
	client  *client                   // the same
	call    atomic.Pointer[hang.Call] // the last one

	unconfirmed int                // bytes that were written since the last flush
	memory      budget.Reservation // for those
}

const (
	// maxUnconfirmed is about how many bytes an outlet writes before it waits for the brokers. It does so sooner if the node's memory has
	// no room, but not below emit.BufferBytes.
	maxUnconfirmed = 16 << 20
	// messageBytes is about what the client library takes for a message, besides its key and value.
	messageBytes = 256
)

// Cursors implements emit.Outlet.
func (*outlet) Cursors(context.Context) ([]string, error) { return []string{""}, nil }

// Write implements emit.Outlet. The key chooses a row's partition, and a sweep goes to all of them.
func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	left := unwritten{rows: rows}
	return o.resuming(ctx, false, func(ctx context.Context) error { return o.write(ctx, &left) })
}

// unwritten is what is left of a Write.
type unwritten struct {
	rows   []rows.Row
	copies int32 // the messages of the first row that are written
}

func (o *outlet) write(ctx context.Context, left *unwritten) error {
	m := log.Message{Headers: o.headers}
	for ; len(left.rows) > 0; *left = (unwritten{rows: left.rows[1:]}) {
		row := &left.rows[0]
		m.Value = o.spec.AppendRanked(m.Value[:0], row)
		from, to := int32(log.AnyPartition), int32(log.AnyPartition)
		if emit.IsSweep(row) {
			m.Key, from, to = nil, 0, o.writer.Partitions()-1
		} else {
			m.Key = o.spec.AppendKey(m.Key[:0], row.KeyValues)
		}
		for m.Partition = from + left.copies; m.Partition <= to; m.Partition++ {
			if err := o.writer.Write(ctx, &m); err != nil {
				return err
			}
			left.copies++
			o.unconfirmed += messageBytes + len(m.Key) + len(m.Value)
		}
		if o.isFull() {
			if err := o.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// isFull reports whether the outlet has to wait for the brokers. It reserves one emit.BufferBytes ahead, of which the caller counts the first.
func (o *outlet) isFull() bool {
	return o.unconfirmed >= maxUnconfirmed || !o.memory.Resize(int64(o.unconfirmed/emit.BufferBytes*emit.BufferBytes))
}

func (o *outlet) flush(ctx context.Context) error {
	defer o.memory.Release()
	o.unconfirmed = 0
	return o.writer.Flush(ctx)
}

// Commit implements emit.Outlet.
func (o *outlet) Commit(ctx context.Context, _ string) error {
	if o.writer == nil {
		return nil
	}
	return o.resuming(ctx, o.unconfirmed > 0, o.flush)
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	if o.writer != nil && !o.client.hung.Load() { // else it would wait in vain, and ends with its client
		o.writer.Close()
	}
	o.memory.Release()
}
