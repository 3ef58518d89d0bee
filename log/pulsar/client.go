package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// Client is a namespace of a Pulsar cluster. It is safe for concurrent use.
type Client struct {
	// Memory, if set, is charged for what consumers have read ahead. Set it before the first Open.
	Memory budget.Memory
	// Skippable lists the clusters whose geo-replicated messages are counted elsewhere. Reading stops at those of any other cluster.
	// If it is nil, all are skipped. Set it before the first read.
	Skippable []string

	admin   *admin
	brokers brokers
	logger  hclog.Logger

	looks      *rounds[log.Partition, bounds]
	identities *rounds[string, topicIdentity]
	endRounds  context.CancelFunc

	mu     sync.Mutex
	counts map[string]int32 // of partitions as last heard, by topic; 0 for a topic that is not partitioned
	seen   map[log.Partition]bounds
}

var (
	_ log.Cluster = (*Client)(nil)
	_ log.Seeker  = (*Client)(nil)
)

// New returns a client that has not connected yet. It fails if a secret is missing.
func New(config Config, logger hclog.Logger) (*Client, error) {
	e, err := config.endpoint()
	if err != nil {
		return nil, err
	}
	b, err := connect(e, logger)
	if err != nil {
		return nil, err
	}
	return newClient(e, b, logger), nil
}

func newClient(e endpoint, b brokers, logger hclog.Logger) *Client {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Client{admin: newAdmin(e), brokers: b, logger: logger, endRounds: cancel, counts: map[string]int32{}, seen: map[log.Partition]bounds{}}
	c.looks, c.identities = newRounds(ctx, c.askBounds), newRounds(ctx, c.askIdentity)
	return c
}

// Dial waits until a broker answers, or ctx ends. It fails if the broker refuses this client, or its certificate is not trusted.
func Dial(ctx context.Context, config Config, logger hclog.Logger) (*Client, error) {
	c, err := New(config, logger)
	if err != nil {
		return nil, err
	}
	for backoff, first := (clock.Backoff{First: 100 * time.Millisecond, Last: 2 * time.Second}), true; ; first = false {
		err := c.Ping(ctx)
		if err == nil {
			return c, nil
		}
		_, away := errors.AsType[*net.OpError](err)
		if away = away || status(err) >= http.StatusInternalServerError; away && first {
			logger.Warn("no broker answers; waiting", "error", err)
		}
		if !away || !backoff.Sleep(ctx) {
			c.Close()
			return nil, err
		}
	}
}

// Ping returns nil if a broker accepts this client. It asks about a topic, which takes no right that reading does not.
func (c *Client) Ping(ctx context.Context) error {
	if _, err := c.count(ctx, "watershed-ping"); err != nil && !errors.Is(err, log.ErrUnknownTopic) {
		return fmt.Errorf("query the Pulsar admin API at %s for namespace %s: %w", c.admin.admin, c.admin.namespace, err)
	}
	return nil
}

// Close closes the connections.
func (c *Client) Close() {
	c.endRounds()
	c.brokers.close()
	c.admin.http.CloseIdleConnections()
}

// CommitLag implements log.Cluster. It does nothing: a subscription would hold records back and count against the backlog quota.
func (*Client) CommitLag(context.Context, string, map[log.Partition]int64) error { return nil }

// unsupported is an errors.ErrUnsupported with a text of its own.
type unsupported string

func (u unsupported) Error() string { return string(u) }

func (unsupported) Is(err error) bool { return err == errors.ErrUnsupported }

// Transact implements log.Cluster. Readers get the messages that the library has aborted, so there are no transactions.
func (*Client) Transact(context.Context, string, hclog.Logger) (log.Transactor, error) {
	return nil, errNoTransactions
}

const errNoTransactions unsupported = "this takes Kafka's transactions, and the region's log is Pulsar"
