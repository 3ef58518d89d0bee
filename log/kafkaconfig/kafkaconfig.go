// Package kafkaconfig declares the settings of a connection to Kafka. Configuration files have them, and package log/kafka uses them.
// It imports no Kafka client, so the packages that read those files need none.
package kafkaconfig

import (
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/oauth"
)

// Config says how to reach a cluster. It holds names of secrets, never secrets, so it can be printed and stored.
// Package region/base/config validates what users write.
type Config struct {
	// Brokers are HOST:PORT of at least one broker. The client learns the others from it.
	Brokers []string `yaml:"brokers"`
	// ClientID is the name of this client in brokers' logs and quotas. Default: watershed.
	ClientID string `yaml:"client_id,omitempty"`
	// TLS encrypts the connections; nil is plain text.
	TLS *secure.Dialer `yaml:"tls,omitempty"`
	// SASL authenticates. Without it the client is anonymous, or with TLS known by its certificate.
	SASL *SASL `yaml:"sasl,omitempty"`
	// Rack is the broker.rack that is near this client, which then fetches from replicas there. In a node's file, {zone} stands for its zone.
	Rack string `yaml:"rack,omitempty"`
	// Racks has the racks of those zones that the brokers know by other names. A node chooses its Rack from them.
	Racks map[string]string `yaml:"racks,omitempty"`
	// DisableBypass leaves all of a fetch response to the client library.
	DisableBypass bool `yaml:"disable_bypass,omitempty"`
	// Compression is that of written batches: none, snappy, gzip, lz4 or zstd. By default it is Snappy, and a stronger one for a record
	// that is too large with that.
	Compression string `yaml:"compression,omitempty"`
	// WriteConnections bounds the connections of all transactional writers to one broker. Default: 128.
	WriteConnections int `yaml:"write_connections,omitempty"`
	// TransactionTimeout is when the cluster ends a transaction whose writer is gone. Default: 5 minutes.
	TransactionTimeout time.Duration `yaml:"transaction_timeout,omitempty"`
}

// SASL says how a client logs in. Secrets are read again for each connection, and whenever a broker asks for them again.
type SASL struct {
	// Mechanism is plain, scram-sha-256, scram-sha-512, oauthbearer or aws-msk-iam.
	Mechanism string `yaml:"mechanism"`
	// User and Password are for plain, scram-sha-256 and scram-sha-512.
	User     string     `yaml:"user,omitempty"`
	Password log.Secret `yaml:"password,omitempty"`
	// Token is for oauthbearer. Whoever maintains it must write a new one before it expires. Extensions are sent with it.
	Token      log.Secret        `yaml:"token,omitempty"`
	Extensions map[string]string `yaml:"extensions,omitempty"`
	// Client stands in place of Token.
	Client *oauth.Client `yaml:"client,omitempty"`
	// Role is for aws-msk-iam: the ARN of a role to assume.
	Role string `yaml:"role,omitempty"`
}

// String names the brokers and the way to reach them.
func (c Config) String() string {
	s := strings.Join(c.Brokers, ",")
	if c.TLS != nil {
		s += " (tls)"
	}
	if c.SASL != nil {
		s += fmt.Sprintf(" (%s)", c.SASL)
	}
	return s
}

// String names the mechanism and the user.
func (s *SASL) String() string {
	if s.User == "" {
		return s.Mechanism
	}
	return s.Mechanism + " as " + s.User
}
