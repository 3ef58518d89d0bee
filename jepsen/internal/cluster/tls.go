package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
)

// authority signs the certificates of a cluster.
type authority struct{ *secure.Authority }

// validity reaches far both ways, since tests set the nodes' clocks.
func validity() secure.Validity {
	const year = 365 * 24 * time.Hour
	return secure.Validity{From: time.Now().Add(-year), Until: time.Now().Add(year)}
}

// UseTLS has all nodes require TLS from their next start.
func (c *Cluster) UseTLS() error {
	a, err := secure.NewAuthority("watershed.local", validity())
	if err != nil {
		return err
	}
	c.authority = &authority{a}
	_, err = a.Issue(c.Access(), secure.Name{Deployment: c.Name, Region: secure.NoRegion, Role: secure.Operator, Name: "tester"}, nil, validity())
	return err
}

// Access returns the folder with which a client may do everything, or "" without TLS.
func (c *Cluster) Access() string {
	return when(c.authority != nil, filepath.Join(c.Dir, "access"))
}

// scraper returns a client that may read the nodes' metrics, and the scheme of their URLs.
func (c *Cluster) scraper() (_ *http.Client, scheme string, _ error) {
	if c.authority == nil {
		return &pages, "http", nil
	}
	own, err := tls.LoadX509KeyPair(filepath.Join(c.Access(), secure.CertFile), filepath.Join(c.Access(), secure.KeyFile))
	if err != nil {
		return nil, "", err
	}
	ca, err := os.ReadFile(filepath.Join(c.Access(), secure.CAFile))
	if err != nil {
		return nil, "", err
	}
	config := &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool(), ServerName: hostName}
	config.RootCAs.AppendCertsFromPEM(ca)
	return &http.Client{Timeout: pages.Timeout, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}, "https", nil
}

// hostName is in the certificate of every node.
const hostName = "localhost"

// certify gives a node its certificate unless it has one, and returns the section of its configuration. A nil authority gives none.
func (a *authority) certify(n *Node) (string, error) {
	if a == nil {
		return "", nil
	}
	dir := filepath.Join(n.Dir(), "tls")
	if _, err := os.Stat(dir); err != nil {
		name := secure.Name{Deployment: n.Region.cluster.Name, Region: n.Region.Name, Role: secure.Node, Name: n.ID}
		if _, err := a.Issue(dir, name, []string{hostName}, validity()); err != nil {
			return "", fmt.Errorf("certify %s: %w", n.ID, err)
		}
	}
	return fmt.Sprintf("tls: {mode: require, ca: %q, cert: %q, key: %q}\n",
		filepath.Join(dir, secure.CAFile), filepath.Join(dir, secure.CertFile), filepath.Join(dir, secure.KeyFile)), nil
}
