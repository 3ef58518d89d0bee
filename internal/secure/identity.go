package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
)

// Options says who a process is, and whom it trusts.
type Options struct {
	Mode          Mode   // one that takes TLS
	CA, Cert, Key string // files
	// Self is what the local certificate must say. Its empty parts are not compared; the deployment is needed.
	Self  Name
	Rules []Rule
	// Revoked, if set, reports whether a certificate is refused although it is valid.
	Revoked func(*x509.Certificate) bool
	// Refused, if set, is called for each connection to a port that is refused.
	Refused func(port string)
	Logger  hclog.Logger     // default: none
	Now     func() time.Time // default: the machine's clock
}

// Identity is one process's end of TLS connections: its certificate, its authorities, and its open connections. A nil
// Identity is that of a process without TLS. Its methods are safe for concurrent use, except Look.
type Identity struct {
	o        Options
	keys     *Watched[keys]
	refusals clock.LogLimiter
	hourly   clock.LogLimiter // of the own files
	ended    clock.LogLimiter // of others' certificates

	mu    sync.Mutex
	conns map[*conn]struct{} // on which a certificate was shown
}

// keys is what the three files held at one time.
type keys struct {
	authorities
	own   *tls.Certificate
	name  Name
	names Names
}

// Load reads the files. It fails if other processes would refuse the certificate.
func Load(o Options) (id *Identity, err error) {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	if o.Now == nil {
		o.Now = time.Now
	}
	id = &Identity{o: o, conns: map[*conn]struct{}{}}
	id.refusals.Every, id.hourly.Every, id.ended.Every = time.Minute, time.Hour, time.Hour
	id.keys, err = Watch(id.parse, o.CA, o.Cert, o.Key)
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	return id, nil
}

func (id *Identity) parse(contents [][]byte) (k *keys, err error) {
	o := id.o
	k = &keys{names: Names{Deployment: o.Self.Deployment, Rules: o.Rules}}
	if id.keys != nil { // with another trust domain this process would be cut off from all others
		k.names.Trust = id.keys.Get().names.Trust
	}
	k.authorities, err = parseAuthorities(o.CA, contents[0])
	if err != nil {
		return nil, err
	}
	var chain []*x509.Certificate
	k.own, chain, err = parsePair(o.Cert, o.Key, contents[1], contents[2])
	if err != nil {
		return nil, err
	}
	for _, use := range [...]x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		k.name, _, err = k.judge(chain, use, o.Now())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.Cert, err)
		}
	}
	if err := k.name.Is(o.Self); err != nil {
		return nil, fmt.Errorf("%s: %w", o.Cert, err)
	}
	k.names.Trust = k.name.Trust
	return k, nil
}

// judge returns who a chain belongs to, and a time at which it was valid.
func (k *keys) judge(chain []*x509.Certificate, use x509.ExtKeyUsage, now time.Time) (Name, time.Time, error) {
	name, misnamed := k.names.Of(chain[0].URIs)
	var grace time.Duration
	if name.Role == Node {
		grace = Grace
	}
	valid, err := k.verify(chain, use, now, grace)
	if err == nil {
		err = misnamed
	}
	if err != nil {
		return Name{}, valid, err
	}
	return name, valid, nil
}

// Mode returns the process's stage in the move to TLS.
func (id *Identity) Mode() Mode {
	if id == nil {
		return Off
	}
	return id.o.Mode
}

// Ends returns when this process's certificate expires, and when the last authority that may have signed it does.
func (id *Identity) Ends() (cert, ca time.Time) {
	k := id.keys.Get()
	top, _ := x509.ParseCertificate(k.own.Certificate[len(k.own.Certificate)-1]) // it was parsed before
	for _, a := range k.list {
		if (a.Equal(top) || top.CheckSignatureFrom(a) == nil) && a.NotAfter.After(ca) {
			ca = a.NotAfter
		}
	}
	if ca.IsZero() || len(k.own.Certificate) > 1 && top.NotAfter.Before(ca) {
		ca = top.NotAfter
	}
	return k.own.Leaf.NotAfter, ca
}

// Broken reports whether the files hold contents that could not be loaded.
func (id *Identity) Broken() bool { return id.keys.Broken() }

// Look reads the files again, and closes the connections that are no longer allowed. revoked says that Options.Revoked has
// changed its answers. One goroutine calls it, about twice a second.
func (id *Identity) Look(revoked bool) {
	changed, err := id.keys.Look()
	k, now := id.keys.Get(), id.o.Now()
	switch end := k.own.Leaf.NotAfter; {
	case err != nil && id.hourly.Due(err.Error()):
		id.o.Logger.Error("the new TLS files can't be used; the old ones stay in force", "error", err)
	case changed:
		id.o.Logger.Info("new TLS files are in force", "name", k.name, "ends", stamp(end), "authorities", len(k.list))
	case now.After(end) && id.hourly.Due("ended"):
		id.o.Logger.Error("the own certificate has ended: clients refuse it, and nodes will; renew it", "file", id.o.Cert, "ended", stamp(end),
			"nodes_accept_until", stamp(end.Add(Grace)))
	}
	id.mu.Lock()
	conns := slices.Collect(maps.Keys(id.conns))
	id.mu.Unlock()
	for _, c := range conns {
		if c.peer.Refused != nil {
			if now.Sub(c.began) > refusedFor {
				c.Close()
			}
		} else if err := id.stands(c, k, now, changed || revoked); err != nil {
			if id.refusals.Due("closed " + err.Error()) {
				id.o.Logger.Warn("closed a connection", "with", c.peer.Remote, "reason", err)
			}
			c.Close()
		}
	}
}

// refusedFor is how long a client with a refused certificate keeps its connection, so that it can be told why. It then
// dials again, perhaps with a better certificate.
const refusedFor = 5 * time.Second

// stands returns why a connection is no longer allowed. The expiry of a node's certificate is not a reason.
func (id *Identity) stands(c *conn, k *keys, now time.Time, changed bool) error {
	leaf := c.chain[0]
	if c.peer.Name.Role != Node && now.After(leaf.NotAfter) {
		return fmt.Errorf("the certificate %s expired at %s: renew it", describe(leaf), stamp(leaf.NotAfter))
	}
	if fresh := !c.looked.Swap(true); !changed && !fresh { // the files may have changed during a handshake
		return nil
	}
	if err := id.revoked(leaf); err != nil || c.keys == k {
		return err
	}
	c.keys = k
	return k.verifyAt(c.chain, c.use, c.valid)
}

func (id *Identity) revoked(c *x509.Certificate) error {
	if id.o.Revoked != nil && id.o.Revoked(c) {
		return fmt.Errorf("the certificate %s is revoked: it is listed as refused in the node's token file; use a new certificate", describe(c))
	}
	return nil
}

// know identifies the other end of a connection after its handshake. A refused certificate leaves the Peer without a name.
func (id *Identity) know(c *conn, k *keys, chain []*x509.Certificate, use x509.ExtKeyUsage) {
	if len(chain) == 0 {
		return
	}
	c.keys, c.chain, c.use, c.began = k, chain, use, id.o.Now()
	name, valid, err := k.judge(chain, use, c.began)
	if err = cmp.Or(err, id.revoked(chain[0])); err != nil {
		c.peer.Refused = err
	} else {
		c.peer.Name, c.peer.URI, c.peer.Certificate, c.valid = name, chain[0].URIs[0].String(), chain[0], valid
	}
	if end := chain[0].NotAfter; err == nil && c.began.After(end) && id.ended.Due(name.String()) {
		id.o.Logger.Warn("another node's certificate has ended; renew it", "name", name, "ended", stamp(end), "accepted_until", stamp(end.Add(Grace)))
	}
	id.mu.Lock()
	defer id.mu.Unlock()
	id.conns[c] = struct{}{}
}

func (id *Identity) forget(c *conn) {
	id.mu.Lock()
	defer id.mu.Unlock()
	delete(id.conns, c)
}
