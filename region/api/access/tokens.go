package access

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

// tokenPrefix lets secret scanners recognise a token.
const tokenPrefix = "wst_"

// NewToken returns a token, and its SHA-256 for the file of tokens.
func NewToken() (token, sum string) {
	token = tokenPrefix + strings.ToLower(rand.Text()+rand.Text())
	return token, sumOf(token)
}

func sumOf(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// tokens is what the file of tokens held at one time.
type tokens struct {
	bySum   map[string]config.Token
	refused map[string]bool // by URI, SHA-256 or user
	users   map[string]bool // the refused ones, in lower case
	teams   []*config.Team
	digest  string // of what it says, without comments and layout
}

var noTokens tokens

// inForce returns the file of tokens, which is empty if there is none.
func (g *Guard) inForce() *tokens {
	if g.tokens == nil {
		return &noTokens
	}
	return g.tokens.Get()
}

func watchTokens(file string) (*secure.Watched[tokens], error) {
	return secure.Watch(func(contents [][]byte) (*tokens, error) {
		parsed, err := config.ParseTokens(file, contents[0])
		if err != nil {
			return nil, err
		}
		plain, err := yaml.Marshal(parsed)
		t := &tokens{bySum: map[string]config.Token{}, refused: map[string]bool{}, digest: sumOf(string(plain))}
		for i := range parsed.Teams {
			t.teams = append(t.teams, &parsed.Teams[i])
		}
		for _, x := range parsed.Tokens {
			t.bySum[strings.ToLower(x.SHA256)] = x
		}
		for _, r := range parsed.Refused {
			if !strings.Contains(r, "/") && !strings.HasPrefix(r, config.RefusedUser) {
				r = strings.ToLower(strings.ReplaceAll(r, ":", ""))
			}
			t.refused[r] = true
		}
		t.users = usersIn(t.refused)
		return t, err
	}, file)
}

// holder returns the holder of the token with a SHA-256. The look-up's timing reveals only hashes, which are not secret.
func (g *Guard) holder(sum string) (config.Token, error) {
	if g.tokens == nil {
		return config.Token{}, errors.New("this node accepts no tokens: its configuration has no access.tokens setting. Set it to the path of a tokens file, or connect with a certificate")
	}
	t, known := g.tokens.Get().bySum[sum]
	switch {
	case !known:
		return t, errors.New("the token is not known here: it was revoked, or it is missing from this node's tokens file (`access.tokens`). Ask for a new token, or update that file")
	case g.refuses(sum):
		return t, fmt.Errorf("the token of %s was revoked: ask an administrator for a new token", t.Name)
	case !g.o.Now().Before(t.Until.Time):
		return t, fmt.Errorf("the token of %s expired at %s: ask for a new one", t.Name, t.Until.UTC().Format(time.RFC3339))
	}
	return t, nil
}

// byToken returns the caller behind a token of any kind.
func (g *Guard) byToken(token string) (caller, error) {
	t, err := g.holder(sumOf(token))
	if t.Name == "" && g.provider != nil && provider.Takes(token) {
		return g.byProvider(token)
	}
	c := caller{name: t.Name, role: t.Role, until: t.Until.Time}
	return g.withTeams(c, func(team *config.Team) bool { return slices.Contains(t.Teams, team.Name) }), err
}

// byCertificate returns the caller behind a valid certificate.
func (g *Guard) byCertificate(p secure.Peer) (caller, error) {
	c := caller{name: p.URI, role: p.Name.Role, region: p.Name.Region, until: p.Certificate.NotAfter}
	if c.role == secure.Node {
		return c, nil
	}
	if g.refuses(p.URI) || g.refuses(secure.Fingerprint(p.Certificate)) {
		return c, fmt.Errorf("the certificate %s was revoked: it is listed as refused in the tokens file (`access.tokens`). Ask an administrator for access", p.URI)
	}
	return g.withTeams(c, func(t *config.Team) bool { return slices.Contains(t.Certificates, p.URI) }), nil
}

// revoked reports whether the file of tokens lists a certificate as refused.
func (g *Guard) revoked(c *x509.Certificate) bool {
	refused := g.inForce().refused
	return refused[secure.Fingerprint(c)] || len(c.URIs) > 0 && refused[c.URIs[0].String()]
}
