package provider

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/watershed-db/watershed/region/base/config"
)

// rig is a Provider, and the server that it asks.
type rig struct {
	*Provider
	t       testing.TB
	key     ed25519.PrivateKey
	time    time.Time
	answers atomic.Value // to any request but that of discovery
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), time: time.Unix(2e9, 0)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if strings.HasPrefix(in.URL.Path, "/.well-known") {
			fmt.Fprintf(w, `{"issuer": "http://%s", "jwks_uri": "http://%[1]s/keys"}`, in.Host)
			return
		}
		fmt.Fprint(w, r.answers.Load())
	}))
	t.Cleanup(server.Close)
	public, _ := json.Marshal(jose.JSONWebKey{Key: r.key.Public()})
	r.answers.Store(fmt.Sprintf(`{"keys": [{"kty": "later"}, %s]}`, public))
	var err error
	r.Provider, err = New(Options{
		OIDC: config.OIDC{Issuer: server.URL, Audience: "watershed", NameClaim: config.Claims{"email"}, GroupsClaim: "realm.roles"},
		Now:  func() time.Time { return r.time },
	})
	r.must(err)
	r.must(r.Fetch(t.Context()))
	r.sessionKey = []byte(strings.Repeat("k", 32))
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) sign(algorithm jose.SignatureAlgorithm, key any, changes claims) string {
	said := map[string]any{"iss": r.config.Issuer, "aud": "watershed", "exp": r.time.Unix() + 60, "email": "ana@example.org", "realm": claims{"roles": []any{"pay", 7}}}
	said["email_verified"] = true
	maps.Copy(said, changes)
	maps.DeleteFunc(said, func(_ string, v any) bool { return v == nil })
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	r.must(err)
	token, err := jwt.Signed(signer).Claims(said).Serialize()
	r.must(err)
	return token
}

func (r *rig) token(changes claims) string { return r.sign(jose.EdDSA, r.key, changes) }

func (r *rig) expect(token, want string) {
	r.t.Helper()
	u, err := r.Verify(token)
	if got := fmt.Sprint(u.Name, u.Groups, err); !strings.Contains(got, want) {
		r.t.Errorf("%s, want %q", got, want)
	}
}

const accepted = "ana@example.org[pay] <nil>"

func TestAnEmailCountsOnlyIfItIsVerifiedOrTheOperatorTrustsIt(t *testing.T) {
	r := newRig(t)
	silent := r.token(claims{"email_verified": nil})
	r.expect(silent, "set access.oidc.trust_email")
	for described, taken := range map[string]bool{"ana@example.org": true, "bo@example.org": false} {
		said := claims{"email": "ana@example.org"}.with(claims{"email": described, "email_verified": true})
		if _, err := r.userOf(said, r.time); (err == nil) != taken {
			t.Errorf("with the user info of %s: %v", described, err)
		}
	}
	r.config.TrustEmail = true
	r.expect(silent, accepted)
	r.expect(r.token(claims{"email_verified": false}), "has not verified")
}

func TestOnlyTheProvidersTokensForThisAudienceCount(t *testing.T) {
	r := newRig(t)
	_, strangers, _ := ed25519.GenerateKey(nil)
	good := r.token(nil)
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(good, ".")[1] + "."
	r.expect(good, accepted)
	r.expect(r.token(claims{"aud": []string{"wiki", "watershed"}, "email_verified": "true"}), accepted)
	r.expect(r.token(claims{"realm.roles": "ads"}), "[ads]")
	r.expect(r.token(claims{"aud": "wiki"}), "expected audience")
	r.expect(r.token(claims{"aud": nil}), "expected audience")
	r.expect(r.token(claims{"iss": "another"}), "different provider")
	r.expect(r.token(claims{"exp": r.time.Unix() - 1}), "expired at")
	r.expect(r.token(claims{"nbf": r.time.Unix() + 3600}), "not before")
	r.expect(r.token(claims{"email_verified": false}), "has not verified")
	r.expect(r.token(claims{"email": "ana\naudit: who=bo"}), "has no name")
	r.expect(r.sign(jose.EdDSA, strangers, nil), "not signed by any key")
	r.expect(r.sign(jose.HS256, []byte(r.key.Public().(ed25519.PublicKey)), nil), "is not a JWT")
	r.expect(unsigned, "is not a JWT")
	r.expect(sessionPrefix+good, "not valid on this node")
	r.time = r.time.Add(time.Minute)
	r.expect(good, "expired at")
}

func TestKeysOutlastAnswersWithoutAny(t *testing.T) {
	r := newRig(t)
	for _, answer := range []string{"<html>", `{"keys": []}`, `{"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}`, strings.Repeat(" ", 1<<20) + r.answers.Load().(string)} {
		r.answers.Store(answer)
		if r.Fetch(t.Context()) == nil || r.Trouble() == nil {
			t.Errorf("%.40q is taken", answer)
		}
		r.expect(r.token(nil), accepted)
	}
}

func TestASessionNeedsItsKeyAndEnds(t *testing.T) {
	r := newRig(t)
	session, err := r.Session(User{Name: "ana@example.org", Groups: []string{"pay"}, Until: r.time.Add(time.Hour)})
	r.must(err)
	r.expect(session, accepted)
	r.time = r.time.Add(time.Hour)
	r.expect(session, "expired at")
	r.sessionKey[0]++
	r.expect(session, "not valid on this node")
}

func FuzzVerify(f *testing.F) {
	r := newRig(f)
	f.Add(r.token(claims{"aud": "wiki"}))
	f.Add(sessionPrefix + r.sign(jose.HS256, make([]byte, 32), nil))
	f.Fuzz(func(t *testing.T, token string) {
		if u, err := r.Verify(token); err == nil {
			t.Errorf("it is taken for %v", u)
		}
	})
}
