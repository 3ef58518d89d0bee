package provider

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/watershed-db/watershed/internal/lists"
)

// maxVerified bounds the tokens whose signatures need no second check.
const maxVerified = 4096

// algorithms has only those with public keys: whoever can check a token must not be able to make one.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// ErrUnknownKey is the refusal that a Refresh may end.
var ErrUnknownKey = errors.New("the token is not signed by any key that this node has from its OIDC provider: check that the token comes from the issuer in `access.oidc.issuer`, and that the node can reach that issuer")

// keys is the result of one fetch. What it has verified is forgotten with it.
type keys struct {
	published KeySet
	usable    []jose.JSONWebKey

	verified sync.Map     // the User of a token, by its SHA-256. Every call reads it, so that takes no lock
	added    atomic.Int64 // how many were ever put into verified
}

// Takes reports whether a token looks like a JWT or a session.
func Takes(token string) bool { return strings.Count(token, ".") == 2 }

// Verify returns the user of a bearer token or a session. It does not wait.
func (p *Provider) Verify(token string) (u User, err error) {
	if IsSession(token) {
		u, err = p.ofSession(token)
	} else {
		u, err = p.ofBearer(token)
	}
	if err == nil && !p.now().Before(u.Until) {
		return User{}, fmt.Errorf("the token of %s expired at %s: sign in again", u.Name, u.Until.UTC().Format(time.RFC3339))
	}
	return u, err
}

func (p *Provider) ofBearer(token string) (User, error) {
	k := p.keys.Load()
	sum := sha256.Sum256([]byte(token))
	if u, known := k.verified.Load(sum); known {
		return u.(User), nil
	}
	checked, said, err := p.check(k, token, p.config.Audience)
	if err != nil {
		return User{}, err
	}
	u, err := p.userOf(said, checked.Expiry)
	if err != nil {
		return User{}, err
	}
	if k.added.Add(1)%maxVerified == 0 {
		k.verified.Clear()
	}
	k.verified.Store(sum, u)
	return u, nil
}

// check verifies a token's signature, issuer, audience and times. Its errors quote only what the provider has signed.
func (p *Provider) check(k *keys, token, audience string) (_ *oidc.IDToken, said claims, _ error) {
	signed, err := k.open(token)
	if err != nil {
		return nil, nil, err
	}
	rules := &oidc.Config{ClientID: audience, SupportedSigningAlgs: lists.Strings(algorithms), Now: p.now}
	checked, err := oidc.NewVerifier(p.config.Issuer, signed, rules).Verify(context.Background(), token)
	if ended, ok := errors.AsType[*oidc.TokenExpiredError](err); ok {
		return nil, nil, fmt.Errorf("the token expired at %s: sign in again", ended.Expiry.UTC().Format(time.RFC3339))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the token is not valid under this node's access.oidc settings: %.300s", strings.TrimPrefix(err.Error(), "oidc: "))
	}
	err = checked.Claims(&said)
	return checked, said, err
}

// payload is that of a token whose signature is right. The library's own key set would fetch within a call.
type payload []byte

// VerifySignature implements oidc.KeySet.
func (p payload) VerifySignature(context.Context, string) ([]byte, error) { return p, nil }

func (k *keys) open(token string) (payload, error) {
	parsed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, errors.New("the token is not a JWT signed with a supported public-key algorithm: use a token that the OIDC provider issued, and check that it was copied in full")
	}
	id := parsed.Signatures[0].Header.KeyID
	for _, key := range k.usable {
		if id != "" && id != key.KeyID {
			continue
		}
		if signed, err := parsed.Verify(key); err == nil {
			return signed, nil
		}
	}
	return nil, ErrUnknownKey
}
