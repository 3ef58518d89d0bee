//go:build !nopulsar

package pulsar

import (
	"context"
	"strings"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

const (
	// operationWithin bounds a request of the library, and keepAlive is half the time in which it notices a silent broker.
	operationWithin, keepAlive = 15 * time.Second, 10 * time.Second
	// closeWithin bounds the wait for brokers to confirm that readers and producers are closed.
	closeWithin = 2 * time.Second
)

// library implements brokers.
type library struct {
	endpoint
	client  pulsar.Client
	readers *readers
	aside   *library // for terminated topics; nil in that one
}

func connect(e endpoint, logger hclog.Logger) (brokers, error) {
	l, err := newLibrary(e, logger)
	if err != nil {
		return nil, err
	}
	l.aside, err = newLibrary(e, logger)
	if err != nil {
		l.client.Close()
		return nil, err
	}
	return l, nil
}

func newLibrary(e endpoint, logger hclog.Logger) (*library, error) {
	l := &library{endpoint: e, readers: new(readers)}
	options := pulsar.ClientOptions{
		URL: e.service, TLSConfig: e.tls, ConnectionTimeout: dialWithin, OperationTimeout: operationWithin, KeepAliveInterval: keepAlive,
		Logger: libraryLog{to: logger, readers: l.readers}, Description: "watershed",
		MetricsRegisterer: prometheus.NewRegistry(), MetricsCardinality: pulsar.MetricsCardinalityNone,
	}
	if e.token != "" {
		options.Authentication = pulsar.NewAuthenticationTokenFromSupplier(e.token.Resolve)
	}
	var err error
	l.client, err = pulsar.NewClient(options)
	return l, err
}

// await returns the result of a call that can't be cancelled. If ctx ends first, the result goes to discard.
func await[T any](ctx context.Context, call func() (T, error), discard func(T)) (value T, err error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result)
	go func() {
		var r result
		r.value, r.err = call()
		select {
		case done <- r:
		case <-ctx.Done():
			if r.err == nil {
				discard(r.value)
			}
		}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// briefly waits a moment for something to close.
func briefly(close func()) {
	ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
	defer cancel()
	_, _ = await(ctx, func() (any, error) { close(); return nil, nil }, func(any) {}) // it goes on alone
}

func (l *library) close() {
	briefly(l.client.Close)
	briefly(l.aside.client.Close)
}

func (l *library) terminated() brokers { return l.aside }

func (l *library) partitions(ctx context.Context, topic string) ([]string, error) {
	names, err := await(ctx, func() ([]string, error) { return l.client.TopicPartitions(l.topic(topic)) }, func([]string) {})
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, l.topic(""))
	}
	return names, err
}

func (l *library) lastMessage(ctx context.Context, name string) (position, error) {
	start := pulsar.LatestMessageID()
	if l.aside == nil { // a reader at the end would lose its connection before the answer
		start = pulsar.EarliestMessageID()
	}
	return await(ctx, func() (position, error) {
		r, err := l.client.CreateReader(pulsar.ReaderOptions{Topic: l.topic(name), StartMessageID: start,
			ReceiverQueueSize: 1, SubscriptionRolePrefix: "watershed"})
		if err != nil {
			return position{}, err
		}
		defer r.Close()
		id, err := r.GetLastMessageID()
		if err != nil {
			return position{}, err
		}
		return position{id.LedgerID(), id.EntryID()}, nil
	}, func(position) {})
}
