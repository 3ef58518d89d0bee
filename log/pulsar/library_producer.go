//go:build !nopulsar

package pulsar

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/backoff"

	"github.com/watershed-db/watershed/log"
)

// sendWithin bounds the wait for a broker to confirm a message.
const sendWithin = 30 * time.Second

// libraryProducer implements producer.
type libraryProducer struct {
	producer pulsar.Producer
	how      writing
	next     int64 // the sequence id of the next single message
	pending  sync.WaitGroup
	failed   context.Context
	fail     context.CancelCauseFunc

	mu          sync.Mutex
	unconfirmed []*pulsar.ProducerMessage // in order
}

func (l *library) produce(ctx context.Context, name string, how writing) (producer, error) {
	p, err := l.produceAs(ctx, name, how, "")
	if err != nil {
		return nil, err
	}
	return p, nil
}

// produceAs lets the broker choose the producer's name if that is empty.
func (l *library) produceAs(ctx context.Context, name string, how writing, producerName string) (*libraryProducer, error) {
	p := &libraryProducer{how: how}
	p.failed, p.fail = context.WithCancelCause(context.Background())
	options := pulsar.ProducerOptions{
		Topic: l.topic(name), Name: producerName, SendTimeout: sendWithin, CompressionType: pulsar.LZ4, DisableBatching: how != batched,
		EnableChunking: how == single || how == local, // a row may be larger than the brokers' messages
		// A producer that reconnects sends older messages after newer ones. So it ends instead, and its owner starts over.
		MaxReconnectToBroker: new(uint),
		BackOffPolicyFunc: func() backoff.Policy {
			p.fail(errBroken)
			return backoff.NewDefaultBackoff()
		},
	}
	if how == exclusive {
		options.ProducerAccessMode = pulsar.ProducerAccessModeExclusive
	}
	return await(ctx, func() (_ *libraryProducer, err error) {
		p.producer, err = l.client.CreateProducer(options)
		if err != nil && strings.Contains(err.Error(), "ProducerFenced") {
			err = fmt.Errorf("%w: %v", log.ErrFenced, err)
		} else if err != nil && strings.Contains(err.Error(), "AuthorizationError") {
			err = fmt.Errorf("%w: %v", log.ErrDenied, err)
		}
		return p, err
	}, (*libraryProducer).close)
}

func (l *library) succeed(ctx context.Context, name string, former producer, confirmed func()) (producer, error) {
	old := former.(*libraryProducer)
	if err := context.Cause(old.failed); err != nil && !errors.Is(err, errBroken) {
		return nil, err // the broker may have a later message than the one that has failed, and would take that one for a duplicate
	}
	p, err := l.produceAs(ctx, name, old.how, old.producer.Name())
	if err != nil {
		return nil, err
	}
	p.next = old.next
	old.mu.Lock()
	again := slices.Clone(old.unconfirmed)
	old.mu.Unlock()
	for _, m := range again {
		if err := p.enqueue(ctx, m, confirmed); err != nil {
			p.close()
			return nil, err
		}
	}
	return p, nil
}

func (p *libraryProducer) send(ctx context.Context, m *log.Message, confirmed func()) error {
	properties := make(map[string]string, len(m.Headers))
	for _, h := range m.Headers {
		properties[h.Key] = string(h.Value)
	}
	message := &pulsar.ProducerMessage{Key: string(m.Key), Payload: bytes.Clone(m.Value), Properties: properties, DisableReplication: p.how == exclusive || p.how == local}
	if p.how == single {
		message.SequenceID = new(p.next)
		p.next++
	}
	return p.enqueue(ctx, message, confirmed)
}

// enqueue hands a message to the library. After a failure it only keeps it, for a successor.
func (p *libraryProducer) enqueue(ctx context.Context, m *pulsar.ProducerMessage, confirmed func()) error {
	p.mu.Lock()
	p.unconfirmed = append(p.unconfirmed, m)
	p.mu.Unlock()
	if p.failed.Err() != nil {
		return nil
	}
	var interrupted atomic.Bool // the library tells that before SendAsync returns
	p.pending.Add(1)
	p.producer.SendAsync(ctx, m, func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) {
		defer p.pending.Done()
		switch {
		case err == nil:
			p.forget(m)
			confirmed()
		case errors.Is(err, pulsar.ErrContextExpired), errors.Is(err, ctx.Err()):
			interrupted.Store(true)
			p.forget(m)
		default:
			p.fail(err)
		}
	})
	if interrupted.Load() {
		return ctx.Err()
	}
	return nil
}

// forget removes a message from the unconfirmed ones. It is nearly always the first.
func (p *libraryProducer) forget(m *pulsar.ProducerMessage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.unconfirmed, m); i > 0 {
		p.unconfirmed = slices.Delete(p.unconfirmed, i, i+1)
	} else if i == 0 {
		p.unconfirmed[0] = nil
		p.unconfirmed = p.unconfirmed[1:]
	}
}

func (p *libraryProducer) isIdle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.unconfirmed) == 0
}

func (p *libraryProducer) flush(ctx context.Context) error {
	done := make(chan struct{})
	go func() {
		if err := p.producer.FlushWithCtx(p.failed); err != nil {
			p.fail(err)
			return
		}
		p.pending.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-p.failed.Done():
	case <-ctx.Done():
		return ctx.Err()
	}
	return context.Cause(p.failed)
}

func (p *libraryProducer) close() {
	p.fail(errBroken)
	briefly(p.producer.Close)
}
