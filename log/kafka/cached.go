package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/internal/cache"
)

// CacheConfig describes a Cached. Zero fields get the defaults.
type CacheConfig struct {
	// Memory bounds the fetched records of all Consumers together (default 256 MiB).
	Memory int64
	// Turn is how long records that somebody has yet to read keep their memory while others wait for it (default 1 s).
	Turn time.Duration
	// MissingAfter: see ConsumerConfig.
	MissingAfter time.Duration
}

// routesEvery is how often a Cached looks up the leaders of partitions whose fetches don't fail.
const routesEvery = 30 * time.Second

// Cached is a Client whose Consumers share their connections, their fetches and a bound on memory. It is safe for concurrent use.
type Cached struct {
	*Client
	cache *cache.Cache
	lanes *lanes

	mu     sync.Mutex
	rounds map[string]*round // by the topics that they ask about
}

var _ log.Cluster = (*Cached)(nil)

// NewCached returns a Cached on a client. Close it before the client.
func NewCached(client *Client, config CacheConfig) *Cached {
	c := &Cached{Client: client, lanes: &lanes{client: client}, rounds: make(map[string]*round)}
	c.cache = cache.New(c.lanes, cache.Config{Memory: cmp.Or(config.Memory, 256<<20), Lanes: min(max(runtime.GOMAXPROCS(0)/2, 2), 8),
		Turn: cmp.Or(config.Turn, time.Second), MissingAfter: cmp.Or(config.MissingAfter, missingAfter), RoutesEvery: routesEvery, Logger: client.logger})
	return c
}

// Open implements log.Cluster. With Config.DisableBypass, the Consumer is the client's, which shares nothing.
func (c *Cached) Open(logger hclog.Logger) (log.Consumer, error) {
	if c.config.DisableBypass {
		return c.Client.Open(logger)
	}
	return c.cache.Open(logger), nil
}

// Used returns how many of the bytes that CacheConfig.Memory bounds are in use.
func (c *Cached) Used() int64 { return c.cache.Stats().Used }

// Fetched returns how many bytes of records were fetched, as they are stored.
func (c *Cached) Fetched() int64 { return c.cache.Stats().Fetched }

// Close closes the connections of the Consumers. The client stays open.
func (c *Cached) Close() {
	c.cache.Close()
	c.lanes.close()
}

// Locate implements cache.Cluster.
func (l *lanes) Locate(ctx context.Context, pos log.Position) (cache.Route, int64, error) {
	// The route from before the check: if the leader changes during it, the first fetch fails.
	topic, _ := l.client.topic(ctx, pos.Topic)
	id, offset, err := l.client.begin(ctx, pos)
	if err != nil {
		return cache.Route{}, 0, err
	}
	route, ok := l.routeOf(topic, pos.Index)
	if !ok || route.TopicID != id {
		topic, err = l.client.topic(ctx, pos.Topic)
		route, ok = l.routeOf(topic, pos.Index)
	}
	if err == nil && (!ok || route.TopicID != id) {
		err = fmt.Errorf("check %s: %w", pos.Partition, kerr.LeaderNotAvailable)
	}
	return route, offset, err
}

// Routes implements cache.Cluster. It leaves out partitions without a leader.
func (l *lanes) Routes(ctx context.Context, name string) (map[int32]cache.Route, error) {
	topic, err := l.client.topic(ctx, name)
	routes := make(map[int32]cache.Route, len(topic.Partitions))
	for i := range topic.Partitions {
		if route, ok := l.routeOf(topic, i); ok {
			routes[i] = route
		}
	}
	return routes, err
}

// routeOf returns where a partition is served. ok is false if it has no leader.
func (l *lanes) routeOf(topic kadm.TopicDetail, index int32) (_ cache.Route, ok bool) {
	p, ok := topic.Partitions[index]
	broker := l.client.rack.replica(p)
	return cache.Route{TopicID: log.TopicID(topic.ID), Broker: broker, Follower: broker != p.Leader, Epoch: p.LeaderEpoch}, ok && p.Leader >= 0
}

// Refuses implements cache.Cluster.
func (l *lanes) Refuses(err error) bool {
	answer, ok := errors.AsType[*kerr.Error](err)
	return ok && !answer.Retriable
}
