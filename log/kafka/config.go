// Package kafka reads partitions of a Kafka cluster from explicit positions, writes to it, and asks it about its logs.
// It never resets a position: where a log does not fit, the partition stops with one of package log's errors.
package kafka

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/watershed-db/watershed/log/kafkaconfig"
)

// dialTimeout bounds the time to open a connection.
const dialTimeout = 5 * time.Second

// metadataAge is how long a client reuses what it was told about a topic before it asks again.
const metadataAge = 500 * time.Millisecond

// Config says how to reach a cluster.
type Config = kafkaconfig.Config

// SASL says how a client logs in.
type SASL = kafkaconfig.SASL

// prepared is a Config with what all connections of one Client share.
type prepared struct {
	Config
	login       sasl.Mechanism // it has the credentials that one of the connections has fetched; nil without SASL
	connections *connections
}

// prepare fails if a secret is missing.
func prepare(c Config) (p prepared, err error) {
	p = prepared{Config: c, connections: newConnections(c)}
	if c.SASL != nil {
		p.login, err = mechanismOf(c.SASL)
	}
	return p, err
}

// options returns the options that all clients of the cluster share.
func (c prepared) options() ([]kgo.Opt, error) {
	id := c.ClientID
	id = cmp.Or(id, "watershed")
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.ClientID(id),
		kgo.DialTimeout(dialTimeout),
		kgo.Dialer(c.connections.Dial),
		kgo.MetadataMinAge(metadataAge),
		kgo.MetadataMaxAge(time.Minute),
	}
	if c.TLS != nil {
		if err := c.TLS.Check(); err != nil {
			return nil, fmt.Errorf("tls: %w", err)
		}
	}
	if c.login != nil {
		opts = append(opts, kgo.SASL(c.login))
	}
	return opts, nil
}
