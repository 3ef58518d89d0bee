package postgres

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

var tlsVersions = map[string]uint16{"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

// secure applies the parameters of libpq for TLS that pgx lacks.
func (p parameters) secure(hosts []host) error {
	lowest, known := tlsVersions[strings.ToLower(p.take("ssl_min_protocol_version"))]
	highest, knownToo := tlsVersions[strings.ToLower(p.take("ssl_max_protocol_version"))]
	if !known || !knownToo {
		return errors.New("has an ssl_min_protocol_version or ssl_max_protocol_version that is not a version such as TLSv1.2")
	}
	file, folder, required := p.take("sslcrl"), p.take("sslcrldir"), p.take("requiressl") == "1"
	for i, ways := range hosts {
		if required && len(ways) > 1 {
			hosts[i] = slices.DeleteFunc(ways, func(way *pgconn.FallbackConfig) bool { return way.TLSConfig == nil })
		}
		for _, way := range hosts[i] {
			if c := way.TLSConfig; c != nil {
				c.MinVersion, c.MaxVersion = lowest, highest
				c.VerifyConnection = func(s tls.ConnectionState) error { return checkRevoked(s.PeerCertificates, file, folder) }
			}
		}
	}
	return nil
}

// checkRevoked fails if a certificate is on a revocation list in a file, or in a folder as openssl rehash makes it. As in libpq, a
// file that is missing revokes nothing.
func checkRevoked(chain []*x509.Certificate, file, folder string) error {
	var files []string
	if folder != "" {
		files, _ = filepath.Glob(filepath.Join(folder, "*.r[0-9]*"))
	}
	for _, name := range append(files, file) {
		rest, err := os.ReadFile(name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
			list, err := x509.ParseRevocationList(block.Bytes)
			if err != nil {
				return fmt.Errorf("certificate revocation list %s: %w", name, err)
			}
			for _, c := range chain {
				named := func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(c.SerialNumber) == 0 }
				if bytes.Equal(list.RawIssuer, c.RawIssuer) && slices.ContainsFunc(list.RevokedCertificateEntries, named) {
					return fmt.Errorf("the certificate of %s is revoked by the revocation list %s", c.Subject, name)
				}
			}
		}
	}
	return nil
}
