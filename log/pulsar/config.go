// Package pulsar is the log.Cluster for Apache Pulsar: it reads the topics of one namespace from explicit positions, and writes to
// them without transactions. It never resets a position: where a log does not fit, the partition stops with one of package log's errors.
package pulsar

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/log"
)

// Config says how to reach a namespace. It holds names of secrets, never secrets.
type Config struct {
	// URL is pulsar://HOST:PORT/TENANT/NAMESPACE, or the same with pulsar+ssl. Without a path the namespace is public/default.
	URL string
	// AdminURL is that of the brokers' HTTP port. Default: port 8080 of the same host, or 8443 with TLS.
	AdminURL string
	// Token is read again for each connection and request.
	Token log.Secret
	// CA, Cert and Key hold PEM. The last two are read again for each connection.
	CA, Cert, Key log.Secret
	// ServerName is the name to verify instead of a server's host.
	ServerName string
}

// endpoint is a parsed Config.
type endpoint struct {
	service, admin, namespace string
	token                     log.Secret
	tls                       *tls.Config
}

var namespacePattern = regexp.MustCompile(`^[-=:.\w]+/[-=:.\w]+$`)

// addresses parses the URLs. Its errors don't repeat them, since one may hold a password by mistake.
func (c Config) addresses() (endpoint, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Scheme != "pulsar" && u.Scheme != "pulsar+ssl" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" {
		return endpoint{}, errors.New("the Pulsar URL must be pulsar://HOST:PORT/TENANT/NAMESPACE, or the same with pulsar+ssl")
	}
	e := endpoint{service: u.Scheme + "://" + u.Host, namespace: cmp.Or(strings.Trim(u.Path, "/"), "public/default"), token: c.Token}
	if !namespacePattern.MatchString(e.namespace) {
		return endpoint{}, errors.New("the path of the Pulsar URL must be /TENANT/NAMESPACE")
	}
	scheme, port := "http", "8080"
	if u.Scheme == "pulsar+ssl" {
		scheme, port = "https", "8443"
	} else if c.CA != "" || c.Cert != "" {
		return endpoint{}, errors.New("TLS is configured, but the URL does not begin with pulsar+ssl")
	}
	e.admin = strings.TrimSuffix(cmp.Or(c.AdminURL, scheme+"://"+net.JoinHostPort(u.Hostname(), port)), "/")
	if a, err := url.Parse(e.admin); err != nil || a.Scheme != scheme && a.Scheme != "https" || a.Host == "" || a.User != nil {
		return endpoint{}, fmt.Errorf("the Pulsar admin URL must be %s://HOST:PORT", scheme)
	}
	return e, nil
}

// Validate reports a fault that can be found without opening a file or a connection.
func (c Config) Validate() error {
	_, err := c.addresses()
	return err
}

// Namespace returns the URL with its namespace spelled out, or "" if it is not valid.
func (c Config) Namespace() string {
	e, err := c.addresses()
	if err != nil {
		return ""
	}
	return e.service + "/" + e.namespace
}

// endpoint parses the configuration, and fails if a secret is missing now.
func (c Config) endpoint() (endpoint, error) {
	e, err := c.addresses()
	if err != nil {
		return e, err
	}
	if c.Token != "" {
		if _, err := c.Token.Resolve(); err != nil {
			return e, fmt.Errorf("token: %w", err)
		}
	}
	e.tls = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName}
	if c.CA != "" {
		pem, err := c.CA.Resolve()
		if err != nil {
			return e, fmt.Errorf("ca: %w", err)
		}
		e.tls.RootCAs = x509.NewCertPool()
		if !e.tls.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return e, fmt.Errorf("ca: %s contains no PEM certificate", c.CA)
		}
	}
	if c.Cert != "" || c.Key != "" {
		e.tls.GetClientCertificate = c.certificate
		_, err = c.certificate(nil)
	}
	return e, err
}

func (c Config) certificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	cert, err := c.Cert.Resolve()
	if err != nil {
		return nil, fmt.Errorf("certificate: %w", err)
	}
	key, err := c.Key.Resolve()
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	return &pair, err
}

// topic returns the full name of a topic of the namespace.
func (e endpoint) topic(name string) string { return "persistent://" + e.namespace + "/" + name }
