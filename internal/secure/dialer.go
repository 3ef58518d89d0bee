package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"time"
)

// dialTimeout bounds the time that a Dialer takes to open a connection.
const dialTimeout = 5 * time.Second

// Dialer opens TLS connections to a server that is no part of the deployment, such as a broker or a schema registry. Its files are
// read again for each connection, so a certificate can be replaced at any time.
type Dialer struct {
	// CA is a PEM file of the authorities to trust. Default: the system's.
	CA string `yaml:"ca,omitempty"`
	// Cert and Key are PEM files of the client's certificate; both or neither.
	Cert string `yaml:"cert,omitempty"`
	Key  string `yaml:"key,omitempty"`
	// ServerName is the name to verify instead of the server's host.
	ServerName string `yaml:"server_name,omitempty"`
}

// Check reports whether the files can be read now.
func (t *Dialer) Check() error {
	_, err := t.load()
	return err
}

func (t *Dialer) load() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CA != "" {
		pem, err := os.ReadFile(t.CA)
		if err != nil {
			return nil, fmt.Errorf("read ca: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("read ca: %s contains no PEM certificate; the `ca` setting must name a PEM file with the certificate authority's certificate", t.CA)
		}
	}
	if t.Cert != "" {
		pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("read client certificate: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// Dial reads the files again and opens a connection.
func (t *Dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := t.load()
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config} // it verifies the host of the address unless ServerName is set
	return d.DialContext(ctx, network, address)
}
