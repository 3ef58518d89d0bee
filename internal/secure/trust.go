package secure

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// Grace is how long nodes accept each other's certificates after they expire. Without it an issuer that fails would
	// stop all regions at the same moment.
	Grace = 7 * 24 * time.Hour
	// Leeway is how far a certificate's start time may be ahead of the clock.
	Leeway = 5 * time.Minute
)

// authorities are the certificates of a ca file.
type authorities struct {
	file string
	list []*x509.Certificate
	pool *x509.CertPool
}

func parseAuthorities(file string, text []byte) (authorities, error) {
	list, err := parseCertificates(file, text)
	a := authorities{file: file, list: list, pool: x509.NewCertPool()}
	for _, c := range list {
		a.pool.AddCert(c)
	}
	return a, err
}

// parseCertificates reads all certificates of a PEM file. Unlike the standard library it skips none: a truncated one is an
// error.
func parseCertificates(file string, text []byte) (list []*x509.Certificate, err error) {
	blocks := 0
	rest := text
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		if blocks++; block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %w", file, len(list)+1, err)
		}
		list = append(list, c)
	}
	switch {
	case blocks != bytes.Count(text, []byte("-----BEGIN")) || bytes.HasPrefix(bytes.TrimSpace(rest), []byte("-")):
		return nil, fmt.Errorf("%s is truncated or damaged: a PEM block has no END line", file)
	case len(list) == 0:
		return nil, fmt.Errorf("%s contains no certificate; expected PEM", file)
	}
	return list, nil
}

// parsePair reads a certificate, the issuers' certificates that follow it, and its key.
func parsePair(certFile, keyFile string, cert, key []byte) (*tls.Certificate, []*x509.Certificate, error) {
	chain, err := parseCertificates(certFile, cert)
	if err != nil {
		return nil, nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, nil, fmt.Errorf("%s is not the private key of the certificate %s: %w", keyFile, certFile, err)
	}
	return &pair, chain, nil
}

// verify checks that one of the authorities has signed a chain for a use, and that it is valid now or expired less than
// grace ago. It returns a time at which it was valid.
func (a authorities) verify(chain []*x509.Certificate, use x509.ExtKeyUsage, now time.Time, grace time.Duration) (time.Time, error) {
	leaf := chain[0]
	switch {
	case leaf.NotBefore.After(now.Add(Leeway)):
		return now, fmt.Errorf("the certificate %s is not valid before %s: compare the clocks of the machines", describe(leaf), stamp(leaf.NotBefore))
	case leaf.NotAfter.Before(now.Add(-grace)):
		return now, fmt.Errorf("the certificate %s expired at %s: renew it", describe(leaf), stamp(leaf.NotAfter))
	}
	times := []time.Time{now}
	for _, c := range slices.Concat(chain[:min(len(chain), maxChain)], a.list) {
		if c.NotBefore.After(now) && !c.NotBefore.After(now.Add(Leeway)) {
			times = append(times, c.NotBefore)
		}
		if c.NotAfter.Before(now) && !c.NotAfter.Before(now.Add(-grace)) {
			times = append(times, c.NotAfter)
		}
	}
	var first error
	for _, at := range times {
		err := a.verifyAt(chain, use, at)
		if err == nil {
			return at, nil
		}
		if first == nil || at.Equal(leaf.NotAfter) || at.Equal(leaf.NotBefore) { // the leaf's own times are not what is wrong
			first = err
		}
	}
	return now, first
}

// maxChain bounds the certificates of a chain that are examined.
const maxChain = 5

func (a authorities) verifyAt(chain []*x509.Certificate, use x509.ExtKeyUsage, at time.Time) error {
	between := x509.NewCertPool()
	for _, c := range chain[1:min(len(chain), maxChain)] {
		between.AddCert(c)
	}
	leaf := chain[0]
	_, err := leaf.Verify(x509.VerifyOptions{Roots: a.pool, Intermediates: between, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{use}})
	var invalid x509.CertificateInvalidError
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("the certificate %s is signed by %.100q, which is not among the authorities trusted in the CA file %s: add that authority to the file, or use a certificate from a trusted one", describe(leaf), leaf.Issuer.CommonName, a.file)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("the certificate authority %.100q, which signed the certificate %s, is valid only from %s to %s: check this machine's clock, and replace the authority if it has expired", invalid.Cert.Subject.CommonName, describe(leaf),
			stamp(invalid.Cert.NotBefore), stamp(invalid.Cert.NotAfter))
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		return fmt.Errorf("the certificate %s lacks an extended key usage: clients need clientAuth; nodes and mirrors need serverAuth too", describe(leaf))
	}
	return fmt.Errorf("the certificate %s: %w", describe(leaf), err)
}

// describe names a certificate that may be untrusted.
func describe(c *x509.Certificate) string {
	if len(c.URIs) > 0 {
		return fmt.Sprintf("%.200q", c.URIs[0].String())
	}
	return fmt.Sprintf("%.100q", c.Subject.CommonName)
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Fingerprint returns the SHA-256 of a certificate in hexadecimal digits.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}
