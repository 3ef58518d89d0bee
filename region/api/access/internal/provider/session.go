package provider

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"github.com/watershed-db/watershed/log"
)

const (
	sessionPrefix = "wss_"
	// maxSession is what fits into a cookie.
	maxSession = 4000
)

// IsSession reports whether a token looks like a session.
func IsSession(token string) bool { return strings.HasPrefix(token, sessionPrefix) }

func sessionKey(o Options) ([]byte, error) {
	secret, err := log.Secret(cmp.Or(o.Console.SessionKey, "file:"+o.NodeKey)).Resolve()
	if err != nil {
		return nil, fmt.Errorf("console.session_key: %w", err)
	}
	if len(secret) < sha256.Size {
		return nil, fmt.Errorf("console.session_key has %d bytes; expected at least %d random ones", len(secret), sha256.Size)
	}
	return hkdf.Key(sha256.New, []byte(secret), nil, "sessions of "+o.Deployment+" by "+o.Issuer, sha256.Size)
}

// Session returns a token that the node has signed itself, and that so outlasts an outage of the provider and a change of its keys.
func (p *Provider) Session(u User) (string, error) {
	text, err := json.Marshal(u)
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: p.sessionKey}, nil)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(text)
	if err != nil {
		return "", err
	}
	token, err := signed.CompactSerialize()
	if len(token) > maxSession {
		return "", fmt.Errorf("the %d groups of user %s don't fit into a session cookie: configure the OIDC provider to send fewer groups", len(u.Groups), u.Name)
	}
	return sessionPrefix + token, err
}

var errNoSession = errors.New("the session cookie is not valid on this node: sign in again")

func (p *Provider) ofSession(token string) (u User, _ error) {
	parsed, err := jose.ParseSignedCompact(strings.TrimPrefix(token, sessionPrefix), []jose.SignatureAlgorithm{jose.HS256})
	if err != nil || p.sessionKey == nil {
		return u, errNoSession
	}
	text, err := parsed.Verify(p.sessionKey)
	if err != nil {
		return u, errNoSession
	}
	err = json.Unmarshal(text, &u)
	return u, err
}
