package cluster

import (
	"fmt"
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

// certify gives a node its certificate unless it has one, and returns the section of its configuration. A nil authority gives none.
func (a *authority) certify(n *Node) (string, error) {
	if a == nil {
		return "", nil
	}
	dir := filepath.Join(n.Dir(), "tls")
	if _, err := os.Stat(dir); err != nil {
		name := secure.Name{Deployment: n.Region.cluster.Name, Region: n.Region.Name, Role: secure.Node, Name: n.ID}
		if _, err := a.Issue(dir, name, nil, validity()); err != nil {
			return "", fmt.Errorf("certify %s: %w", n.ID, err)
		}
	}
	return fmt.Sprintf("tls: {mode: require, ca: %q, cert: %q, key: %q}\n",
		filepath.Join(dir, secure.CAFile), filepath.Join(dir, secure.CertFile), filepath.Join(dir, secure.KeyFile)), nil
}
