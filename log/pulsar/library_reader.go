//go:build !nopulsar

package pulsar

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/backoff"
)

// readers are those that are open, by the name of their subscription and by their id.
type readers = sync.Map

// libraryReader implements reader.
type libraryReader struct {
	reader  pulsar.Reader
	broken  atomic.Pointer[error]
	drops   atomic.Pointer[[]drop] // written by the connection's goroutine alone
	frames  frames
	id      atomic.Uint64 // in commands
	release func()
}

func (l *library) read(ctx context.Context, name string, from position) (reader, error) {
	r, subscription := new(libraryReader), "watershed-"+rand.Text()
	r.drops.Store(new([]drop))
	start := pulsar.EarliestMessageID()
	if from != earliest {
		start = pulsar.NewMessageID(from.ledger, from.entry, 0, -1)
	}
	return await(ctx, func() (reader, error) {
		l.readers.Store(subscription, r)
		r.release = func() {
			l.readers.Delete(subscription)
			l.readers.CompareAndDelete(r.id.Load(), r)
		}
		var err error
		r.reader, err = l.client.CreateReader(pulsar.ReaderOptions{
			Topic: l.topic(name), SubscriptionName: subscription, StartMessageID: start, StartMessageIDInclusive: true,
			ReceiverQueueSize: readAhead, ExpireTimeOfIncompleteChunk: time.Hour,
			// The library asks for this before it reconnects. It may then skip messages, or read another topic of the same name.
			BackoffPolicyFunc: func() backoff.Policy {
				r.fail(errBroken)
				return backoff.NewDefaultBackoff()
			},
		})
		if err != nil {
			r.release()
		}
		return r, err
	}, reader.close)
}

func (r *libraryReader) fail(why error) { r.broken.CompareAndSwap(nil, &why) }

func (r *libraryReader) drop(d drop) { r.drops.Store(new(append(*r.drops.Load(), d))) }

func (r *libraryReader) dropped() []drop { return *r.drops.Load() }

func (r *libraryReader) next(ctx context.Context, out *message) error {
	m, err := r.reader.Next(ctx)
	switch why := r.broken.Load(); {
	case why != nil:
		return *why
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return errBroken
	case m.Index() == nil || m.BrokerPublishTime() == nil:
		return errNoIndex
	}
	id := m.ID()
	*out = message{at: position{id.LedgerID(), id.EntryID()}, place: int64(max(id.BatchIdx(), 0)), size: int64(max(id.BatchSize(), 1)),
		origin: m.GetReplicatedFrom(), version: m.SchemaVersion()}
	out.frame = r.frames.reach(out.at)
	out.index = int64(*m.Index()) - out.place + out.size - 1 // the library counts back from the entry's index
	out.Timestamp, out.Value = m.BrokerPublishTime().UnixMilli(), m.Payload()
	if out.Value == nil && !m.IsNullValue() {
		out.Value = []byte{}
	}
	if key := m.Key(); key != "" {
		out.Key = []byte(key)
	}
	out.Headers = headersOf(m.Properties())
	return nil
}

func (r *libraryReader) close() {
	go func() { // it waits for a broker that may be gone
		r.reader.Close()
		r.release()
	}()
}
