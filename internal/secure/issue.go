package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// AuthorityKeyFile is the key of an authority. It is stored next to the authority's CAFile.
const AuthorityKeyFile = "ca.key"

// Authority signs certificates, for those who have no issuer of their own.
type Authority struct {
	Trust string // its domain
	cert  *x509.Certificate
	key   crypto.Signer
}

// Validity is the period in which a certificate is valid.
type Validity struct{ From, Until time.Time }

// ValidFor returns a Validity that begins now, or rather a little earlier for machines whose clocks are behind.
func ValidFor(d time.Duration) Validity {
	now := time.Now()
	return Validity{now.Add(-Leeway), now.Add(d)}
}

// NewAuthority makes an authority of a trust domain.
func NewAuthority(trust string, v Validity) (*Authority, error) {
	if !isTrust(trust) {
		return nil, fmt.Errorf("trust domain %.64q: expected lower-case letters, digits, dots, dashes and underscores", trust)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "Watershed authority " + rand.Text()[:8]}, // tells an old one from a new one in messages
		NotBefore: v.From, NotAfter: v.Until, URIs: []*url.URL{{Scheme: "spiffe", Host: trust}},
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{Trust: trust, cert: cert, key: key}, err
}

// LoadAuthority reads the authority that Save has written to a folder.
func LoadAuthority(dir string) (*Authority, error) {
	certFile, keyFile := filepath.Join(dir, CAFile), filepath.Join(dir, AuthorityKeyFile)
	contents, err := readFiles(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	pair, chain, err := parsePair(certFile, keyFile, contents[0], contents[1])
	if err != nil {
		return nil, err
	}
	key, signs := pair.PrivateKey.(crypto.Signer)
	if c := chain[0]; !signs || !c.IsCA || len(c.URIs) != 1 || !isTrust(c.URIs[0].Host) {
		return nil, fmt.Errorf("%s is not a usable certificate authority: it must be a CA certificate with exactly one URI SAN, spiffe://TRUST_DOMAIN", certFile)
	}
	return &Authority{Trust: chain[0].URIs[0].Host, cert: chain[0], key: key}, nil
}

// Save writes the authority to a folder. It never replaces a key: everything the old one signed would be orphaned.
func (a *Authority) Save(dir string) error {
	keyFile := filepath.Join(dir, AuthorityKeyFile)
	if _, err := os.Lstat(keyFile); err == nil {
		return fmt.Errorf("%s: %w. The directory already holds a certificate authority's key, which is never overwritten: keep using that authority, or create the new one in a directory of its own", keyFile, fs.ErrExist)
	}
	key, err := encodeKey(a.key)
	if err != nil {
		return err
	}
	if err := WriteFile(filepath.Join(dir, CAFile), a.PEM()); err != nil {
		return err
	}
	return WriteFile(keyFile, key)
}

// PEM returns the authority's certificate.
func (a *Authority) PEM() []byte { return encodeCertificate(a.cert.Raw) }

// Pair is a certificate and its key, as PEM.
type Pair struct{ Cert, Key []byte }

// Leaf returns the certificate, if the key belongs to it.
func (p Pair) Leaf() (*x509.Certificate, error) {
	_, chain, err := parsePair(CertFile, KeyFile, p.Cert, p.Key)
	if err != nil {
		return nil, err
	}
	return chain[0], nil
}

// Issue writes a NewPair to a folder. It adds the authority to the folder's CAFile, and keeps the authorities already there.
func (a *Authority) Issue(dir string, name Name, hosts []string, v Validity) (*x509.Certificate, error) {
	p, err := a.NewPair(name, hosts, v)
	if err != nil {
		return nil, err
	}
	if err := AddAuthorities(dir, a.PEM()); err != nil {
		return nil, err
	}
	if err := errors.Join(WriteFile(filepath.Join(dir, KeyFile), p.Key), WriteFile(filepath.Join(dir, CertFile), p.Cert)); err != nil {
		return nil, err
	}
	return p.Leaf()
}

// NewPair makes a key and a certificate. The name gets the authority's trust domain. hosts are names and addresses for programs
// that check those. The certificate expires no later than the authority.
func (a *Authority) NewPair(name Name, hosts []string, v Validity) (Pair, error) {
	name.Trust = a.Trust
	if err := name.Validate(); err != nil {
		return Pair{}, err
	}
	if !a.cert.NotAfter.After(v.From) {
		return Pair{}, fmt.Errorf("the certificate authority expired at %s: create a new one with `watershed cert authority`", stamp(a.cert.NotAfter))
	}
	if v.Until.After(a.cert.NotAfter) {
		v.Until = a.cert.NotAfter
	}
	uri, err := url.Parse(name.String())
	if err != nil {
		return Pair{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Watershed " + string(name.Role)}, NotBefore: v.From, NotAfter: v.Until, URIs: []*url.URL{uri},
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if name.Role == Node || len(hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if isPart(strings.TrimPrefix(host, "*.")) {
			template.DNSNames = append(template.DNSNames, host)
		} else {
			return Pair{}, fmt.Errorf("host %.100q: expected a name or an IP address, without a port", host)
		}
	}
	return a.sign(template)
}

func (a *Authority) sign(template *x509.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		return Pair{}, err
	}
	keyText, err := encodeKey(key)
	if err != nil {
		return Pair{}, err
	}
	return Pair{encodeCertificate(der), keyText}, nil
}

// AddAuthorities adds the certificates of a PEM text to a folder's CAFile, skipping those already there.
func AddAuthorities(dir string, text []byte) error {
	list, err := parseCertificates("the authority's file", text)
	if err != nil {
		return err
	}
	held, err := Folder(dir).optional(CAFile)
	if err != nil {
		return err
	}
	all := string(held)
	for _, c := range list {
		if one := string(encodeCertificate(c.Raw)); !strings.Contains(all, strings.TrimSpace(one)) {
			all = strings.TrimLeft(strings.TrimSpace(all)+"\n", "\n") + one
		}
	}
	return WriteFile(filepath.Join(dir, CAFile), []byte(all))
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// WriteFile replaces a file atomically. A new file is private to its owner, as are folders that it creates; a file that is
// replaced keeps its mode, and its owner if the caller is allowed to set it.
func WriteFile(path string, content []byte) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // it is gone if all went well
	_, err = f.Write(content)
	if old, missing := os.Stat(path); missing == nil {
		keepOwner(f, old)
		err = errors.Join(err, f.Chmod(old.Mode().Perm()))
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
