package setup

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	authorityFolder = "authority"
	tokensFile      = "tokens.yaml"
	mirrorTLS       = "mirror-tls"

	year = 365 * 24 * time.Hour
	// renewBefore is how long before its end a certificate is replaced.
	renewBefore = 90 * 24 * time.Hour
)

// issuer signs certificates.
type issuer struct {
	cert      *x509.Certificate
	authority *secure.Authority // nil until it is needed: its key may be locked away
	trusted   []byte            // all authorities that nodes and clients accept
}

func (b *builder) validFor(d time.Duration) secure.Validity {
	return secure.Validity{From: b.now.Add(-secure.Leeway), Until: b.now.Add(d)}
}

// openIssuer finds the authority, and makes one only for a new deployment.
func (b *builder) openIssuer() error {
	name := path.Join(authorityFolder, secure.CAFile)
	text := b.read(name)
	if text == nil && b.first {
		a, err := secure.NewAuthority("watershed.local", b.validFor(10*year))
		if err != nil {
			return err
		}
		b.issuer.authority = a
		text = a.PEM()
		b.once(authorityFolder, func() error { return a.Save(b.path(authorityFolder)) })
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return fmt.Errorf("the CA certificate %s is missing or damaged: restore it. No new certificate authority is created, because the nodes would not trust it", b.path(name))
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return fmt.Errorf("%s: %w", b.path(name), err)
	}
	b.issuer.cert = cert
	b.issuer.trusted = b.read(secure.CAFile)
	if b.issuer.trusted == nil {
		b.issuer.trusted = text
	}
	if !bytes.Contains(b.issuer.trusted, bytes.TrimSpace(text)) {
		return fmt.Errorf("the nodes don't trust the certificate authority in %s: restore the previous authority's files. To change to the new authority instead, first append the new CA certificate to %s, and install that file on the nodes",
			b.path(name), b.path(secure.CAFile))
	}
	if cert.NotAfter.Before(b.now.Add(year)) {
		b.note("the authority ends on %s: replace it", cert.NotAfter.Format(time.DateOnly))
	}
	b.hide(secure.CAFile, b.issuer.trusted)
	return nil
}

// certify puts a certificate into a folder, and returns the folder's files. It keeps one that still serves.
func (b *builder) certify(dir string, name secure.Name, hosts ...string) (files secrets, err error) {
	name.Deployment = b.Deployment
	pair := secure.Pair{Cert: b.read(path.Join(dir, secure.CertFile)), Key: b.read(path.Join(dir, secure.KeyFile))}
	if !b.serves(pair, hosts) {
		if b.issuer.authority == nil {
			b.issuer.authority, err = secure.LoadAuthority(b.path(authorityFolder))
			if err != nil {
				return nil, fmt.Errorf("%s needs a new certificate, which requires the certificate authority's key: %w", dir, err)
			}
		}
		pair, err = b.issuer.authority.NewPair(name, hosts, b.validFor(year))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
	}
	files = secrets{secure.CAFile: string(b.issuer.trusted), secure.CertFile: string(pair.Cert), secure.KeyFile: string(pair.Key)}
	b.hideAll(dir, files)
	return files, nil
}

func (b *builder) serves(pair secure.Pair, hosts []string) bool {
	cert, err := pair.Leaf()
	if err != nil || cert.CheckSignatureFrom(b.issuer.cert) != nil {
		return false
	}
	lasts := cert.NotAfter.After(b.now.Add(renewBefore)) || cert.NotAfter.Equal(b.issuer.cert.NotAfter)
	return lasts && lists.All(hosts, func(host string) bool { return cert.VerifyHostname(host) == nil })
}

func mirrorName(r *region) secure.Name {
	return secure.Name{Region: secure.NoRegion, Role: secure.Reader, Name: "mirror-" + r.Name}
}

// addTokens makes the tokens of the operator and of Prometheus. The file of tokens is the operator's own: one that was revoked there
// stays revoked.
func (b *builder) addTokens() error {
	src := b.read(tokensFile)
	if src == nil && !b.first {
		return fmt.Errorf("%s is missing: restore it, or copy it from a node, because a new file would revoke all tokens", b.path(tokensFile))
	}
	listed, err := config.ParseTokens(b.path(tokensFile), src)
	if err != nil {
		return err
	}
	for _, want := range []config.Token{{Name: "operator", Role: secure.Operator}, {Name: "prometheus", Role: secure.Monitor}} {
		b.hide(path.Join(want.Name, secure.CAFile), b.issuer.trusted)
		name := path.Join(want.Name, secure.TokenFile)
		token := bytes.TrimSpace(b.read(name))
		sum := fmt.Sprintf("%x", sha256.Sum256(token))
		switch has, found := lists.Find(listed.Tokens, func(t config.Token) bool { return t.SHA256 == sum }); {
		case len(token) == 0:
			b.once(name, func() error { return b.writeToken(name, want) })
		case !found:
			b.note("%s was revoked: delete it to get a new one", b.path(name))
		case has.Until.Before(b.now.Add(renewBefore)):
			b.note("%s ends on %s: delete it to get a new one", b.path(name), has.Until.Format(time.DateOnly))
		}
	}
	return nil
}

func (b *builder) writeToken(name string, entry config.Token) error {
	token, sum := access.NewToken()
	entry.SHA256 = sum
	entry.Until.Time = b.now.Add(year)
	if err := access.AddToken(b.path(tokensFile), entry); err != nil {
		return err
	}
	return secure.WriteFile(b.path(name), []byte(token+"\n"))
}
