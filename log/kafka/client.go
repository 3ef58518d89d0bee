package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/oauth"
)

const (
	// pingTimeout bounds one attempt to reach the cluster.
	pingTimeout = 5 * time.Second
	// firstBackoff and maxBackoff bound the pause between two attempts, which doubles each time.
	firstBackoff, maxBackoff = 250 * time.Millisecond, 5 * time.Second
)

// ErrRefused says that the cluster answers, but rejects this client: authentication or authorization failed. Retrying does not
// help.
var ErrRefused = errors.New("the Kafka cluster denied access to this client")

// Client is a Kafka cluster as a log.Cluster. It also makes topics. It is safe for concurrent use.
type Client struct {
	config          prepared
	logger          hclog.Logger
	cl              *kgo.Client
	adm             *kadm.Client
	usesCursorTopic atomic.Bool // cursors lie beside CursorTopic
	fetching        sync.Map    // a semaphore for each broker; see atOnce
	recent          recentTopics
	rack            rack
	compression     compression
	sizes           sizeLimits
	appender        atomic.Pointer[Producer] // nil, or an idle one for Append

	library            *clientLogger
	explicit, implicit *shared // the connections of Transactors, with versions 1 and 2 of the transaction protocol
}

// Dial connects to a cluster. While it can't reach a broker, it retries until ctx is done, and logs that at once and then less
// and less often. If it fails, the error says why the last attempt failed.
func Dial(ctx context.Context, settings Config, logger hclog.Logger) (*Client, error) {
	config, err := prepare(settings)
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", config, err)
	}
	opts, err := config.options()
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", config, err)
	}
	library := newClientLogger(logger)
	// Later versions name topics by ID. The library looks those up in a cache that concurrent requests prune, and a miss looks like a
	// deleted topic, so a group would seem to have no commits there.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9)
	opts = append(opts, kgo.WithLogger(library), kgo.MaxVersions(versions), kgo.RetryTimeout(10*time.Second))
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", config, err)
	}
	c := &Client{config: config, logger: logger, cl: cl, adm: kadm.NewClient(cl), library: library, compression: newCompression(config.Compression)}
	c.rack = rack{name: config.Rack, failed: map[int32]time.Time{}}
	clients := cmp.Or(config.WriteConnections/2, sharedClients)
	c.explicit, c.implicit = newShared(c, false, clients), newShared(c, true, clients)
	if err := c.await(ctx); err != nil {
		cl.Close()
		return nil, err
	}
	return c, nil
}

// await pings until a broker answers.
func (c *Client) await(ctx context.Context) error {
	backoff := clock.Backoff{First: firstBackoff, Last: maxBackoff}
	for {
		attempt, cancel := context.WithTimeout(ctx, pingTimeout)
		err := c.cl.Ping(attempt)
		cancel()
		switch {
		case err == nil:
			return nil
		case refused(err):
			return fmt.Errorf("kafka %s: %w: %w", c.config, ErrRefused, err)
		case ctx.Err() != nil:
			return fmt.Errorf("kafka %s: can't be reached: %w (%w)", c.config, err, ctx.Err())
		}
		c.logger.Warn("kafka can't be reached; retrying", "brokers", c.config.Brokers, "error", err, "in", backoff.Pause())
		if !backoff.Sleep(ctx) {
			return fmt.Errorf("kafka %s: can't be reached: %w (%w)", c.config, err, ctx.Err())
		}
	}
}

// Ping returns nil when any broker answers.
func (c *Client) Ping(ctx context.Context) error {
	if err := c.cl.Ping(ctx); err != nil {
		return fmt.Errorf("kafka %s: %w", c.config, err)
	}
	return nil
}

// Options returns the brokers, TLS and login, for a client that uses the library directly.
func (c *Client) Options() ([]kgo.Opt, error) { return c.config.options() }

// Append writes one message outside any transaction, and waits until it is durable.
func (c *Client) Append(ctx context.Context, m log.Message) (err error) {
	p := c.appender.Swap(nil)
	if p == nil {
		if p, err = NewProducer(c, ProducerConfig{}, c.logger); err != nil {
			return err
		}
	}
	// A producer that has failed is not kept, since it may hold the id of a deleted topic.
	if err = p.Produce(ctx, []log.Message{m}); err != nil || !c.appender.CompareAndSwap(nil, p) {
		p.Close()
	}
	return err
}

// refused reports whether the cluster rejects this client's identity.
func refused(err error) bool {
	for _, e := range []error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
		kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, oauth.ErrRefused} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Close closes the client's connections, and those of its Transactors. Consumers and Producers have their own.
func (c *Client) Close() {
	if p := c.appender.Swap(nil); p != nil {
		p.Close()
	}
	c.explicit.close()
	c.implicit.close()
	c.cl.Close()
}
