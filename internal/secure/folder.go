package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
)

// The files of a Folder. The first three are named as in a Kubernetes Secret.
const (
	CAFile    = "ca.crt"
	CertFile  = "tls.crt"
	KeyFile   = "tls.key"
	TokenFile = "token"
	NodesFile = "nodes"
)

// Folder holds a client's credentials: ca.crt, and either token or tls.crt and tls.key. An optional file, nodes, lists the
// names of the certificates that count as nodes. The files are read again for each connection, the token also once a
// second.
type Folder string

// holdings is what a Folder held at one time.
type holdings struct {
	authorities
	own   *tls.Certificate // nil without one
	token string
	nodes []string
}

func (f Folder) path(name string) string { return filepath.Join(string(f), name) }

// optional returns the contents of a file, or nil if there is none.
func (f Folder) optional(name string) ([]byte, error) {
	b, err := readFile(f.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return b, err
}

func (f Folder) readToken() (string, error) {
	b, err := f.optional(TokenFile)
	token := strings.TrimSpace(string(b))
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("%s must contain only the access token, but has inner whitespace or characters outside printable ASCII", f.path(TokenFile))
	}
	return token, err
}

func (f Folder) read() (h holdings, err error) {
	ca, err := readFile(f.path(CAFile))
	if err != nil {
		return h, err
	}
	h.authorities, err = parseAuthorities(f.path(CAFile), ca)
	if err != nil {
		return h, err
	}
	h.token, err = f.readToken()
	if err != nil {
		return h, err
	}
	nodes, err := f.optional(NodesFile)
	if err != nil {
		return h, err
	}
	h.nodes = strings.Fields(string(nodes))
	cert, err := f.optional(CertFile)
	switch {
	case err != nil || cert == nil && h.token != "":
		return h, err
	case cert == nil:
		return h, fmt.Errorf("the credentials directory %s has neither %s nor %s", f, TokenFile, CertFile)
	}
	key, err := readFile(f.path(KeyFile))
	if err == nil {
		h.own, _, err = parsePair(f.path(CertFile), f.path(KeyFile), cert, key)
	}
	return h, err
}

// isNode returns why the client must not send its token or calls to the holder of a chain.
func (h holdings) isNode(chain []*x509.Certificate) error {
	if _, err := h.verify(chain, x509.ExtKeyUsageServerAuth, time.Now(), 0); err != nil {
		return err
	}
	leaf := chain[0]
	if len(leaf.URIs) != 1 {
		return fmt.Errorf("the certificate %s has %d URI SANs; a node's certificate must have exactly one", describe(leaf), len(leaf.URIs))
	}
	uri := leaf.URIs[0].String()
	listed := len(h.nodes) == 0
	for _, line := range h.nodes {
		if line == uri {
			return nil
		}
		listed = listed || strings.HasSuffix(line, "/") && strings.HasPrefix(uri, line)
	}
	if !listed {
		return fmt.Errorf("the certificate %s is not listed in the file %s, which names the trusted nodes: if it belongs to a node, add its URI there", describe(leaf), NodesFile)
	}
	name, err := ParseName(uri)
	if err != nil {
		return fmt.Errorf("%w; if this certificate belongs to a node, list its URI in the file %s", err, NodesFile)
	}
	return name.Is(Name{Role: Node})
}

func (f Folder) handshake(ctx context.Context, raw net.Conn) (net.Conn, Peer, error) {
	h, err := f.read()
	if err != nil {
		return nil, Peer{}, err
	}
	config := baseConfig("h2")
	config.InsecureSkipVerify = true // isNode checks the chain, and the name in place of the host
	config.VerifyConnection = func(s tls.ConnectionState) error { return h.isNode(s.PeerCertificates) }
	if h.own != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return h.own, nil }
	}
	secured := tls.Client(raw, config)
	if err = secured.HandshakeContext(ctx); errors.As(err, new(tls.RecordHeaderError)) {
		err = errNoTLS
	}
	if err != nil {
		return nil, Peer{}, fmt.Errorf("%s: %w", raw.RemoteAddr(), err)
	}
	return secured, Peer{Remote: raw.RemoteAddr().String()}, nil
}

// DialOptions returns the options of a gRPC client that uses the folder. It fails if the folder is currently unusable.
func (f Folder) DialOptions() ([]grpc.DialOption, error) {
	h, err := f.read()
	if err != nil {
		return nil, err
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(dialling(f.handshake))}
	if h.token != "" {
		options = append(options, grpc.WithPerRPCCredentials(&bearer{folder: f, header: headerOf(h.token), read: time.Now()}))
	}
	return options, nil
}

// bearer adds a folder's token to calls.
type bearer struct {
	folder Folder

	mu     sync.Mutex
	header map[string]string
	read   time.Time
}

func headerOf(token string) map[string]string {
	return map[string]string{"authorization": "Bearer " + token}
}

func (b *bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.read) >= time.Second {
		b.read = time.Now()
		if token, err := b.folder.readToken(); err == nil && token != "" { // else it is being replaced
			b.header = headerOf(token)
		}
	}
	return b.header, nil
}

func (*bearer) RequireTransportSecurity() bool { return true }
