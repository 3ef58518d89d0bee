package parts

import (
	"errors"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

var errNeedsKafka = errors.New("the requested operation is available only with Kafka, and this node's region uses Pulsar; see \"What needs Kafka\" in docs/guides/pulsar.md")

var _ coordinator.ReadOnly = (*cluster)(nil)

// PulsarConfig converts a cluster's part of the configuration file.
func PulsarConfig(c *config.Pulsar) pulsar.Config {
	out := pulsar.Config{URL: c.URL, AdminURL: c.AdminURL, Token: log.Secret(c.Token)}
	file := func(path string) log.Secret {
		if path == "" {
			return ""
		}
		return log.Secret("file:" + path)
	}
	if t := c.TLS; t != nil {
		out.CA, out.Cert, out.Key, out.ServerName = file(t.CA), file(t.Cert), file(t.Key), t.ServerName
	}
	return out
}

// ReadOnly implements coordinator.ReadOnly.
func (k *cluster) ReadOnly() string {
	if k.pulsar == nil {
		return ""
	}
	return "Pulsar"
}

// asKafka returns the client for what only Kafka can do.
func (k *cluster) asKafka() (*kafka.Client, error) {
	if k.pulsar != nil {
		return nil, errNeedsKafka
	}
	c, err := k.now()
	client, _ := c.(*kafka.Client)
	return client, err
}
