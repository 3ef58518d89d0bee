package access

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/config"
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
	refused map[string]bool // by URI and by SHA-256
}

func watchTokens(file string) (*secure.Watched[tokens], error) {
	return secure.Watch(func(contents [][]byte) (*tokens, error) {
		parsed, err := config.ParseTokens(file, contents[0])
		t := &tokens{bySum: map[string]config.Token{}, refused: map[string]bool{}}
		for _, x := range parsed.Tokens {
			t.bySum[strings.ToLower(x.SHA256)] = x
		}
		for _, r := range parsed.Refused {
			if !strings.Contains(r, "/") {
				r = strings.ToLower(strings.ReplaceAll(r, ":", ""))
			}
			t.refused[r] = true
		}
		return t, err
	}, file)
}

// holder returns the holder of the token with a SHA-256. The look-up's timing reveals only hashes, which are not secret.
func (g *Guard) holder(sum string) (config.Token, error) {
	if g.tokens == nil {
		return config.Token{}, errors.New("this node takes no tokens: its configuration has no access.tokens")
	}
	t, known := g.tokens.Get().bySum[sum]
	switch {
	case !known:
		return t, errors.New("the token is not known here: it was revoked, or this node's access.tokens lacks it")
	case !g.o.Now().Before(t.Until.Time):
		return t, fmt.Errorf("the token of %s ended at %s: ask for a new one", t.Name, t.Until.UTC().Format(time.RFC3339))
	}
	return t, nil
}

// revoked reports whether the file of tokens lists a certificate as refused.
func (g *Guard) revoked(c *x509.Certificate) bool {
	if g.tokens == nil {
		return false
	}
	refused := g.tokens.Get().refused
	return refused[secure.Fingerprint(c)] || len(c.URIs) > 0 && refused[c.URIs[0].String()]
}
