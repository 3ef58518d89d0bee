package access

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

type claims = map[string]any

// issuer stands in for an OIDC provider.
type issuer struct {
	t   *testing.T
	url string
	key ed25519.PrivateKey
}

func newIssuer(t *testing.T) *issuer {
	i := &issuer{t: t, key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	public, err := json.Marshal(jose.JSONWebKey{Key: i.key.Public()})
	must(t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"issuer": "http://%s", "jwks_uri": "http://%[1]s/keys", "keys": [%s]}`, in.Host, public)
	}))
	t.Cleanup(server.Close)
	i.url = server.URL
	return i
}

func (i *issuer) token(more claims) string {
	said := claims{"iss": i.url, "aud": "d", "exp": time.Now().Add(time.Hour).Unix(), "groups": "staff"}
	maps.Copy(said, more)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: i.key}, nil)
	must(i.t, err)
	token, err := jwt.Signed(signer).Claims(said).Serialize()
	must(i.t, err)
	return token
}

// node returns the files of a node whose staff may read, and a function that starts it.
func (i *issuer) node(nameClaims ...string) (file string, open func() *Guard) {
	p := prepare(i.t, newAuthority(i.t), "a", lasting(-day, day))
	must(i.t, secure.WriteFile(p.file("tokens.yaml"), []byte("teams: [{name: staff, role: reader, groups: [staff], users: [Cy@example.org]}]")))
	return p.file("tokens.yaml"), func() *Guard {
		o := p.options()
		o.Access.OIDC = &config.OIDC{Issuer: i.url, Audience: "d", NameClaim: nameClaims, Console: &config.SignIn{ClientID: "console"}}
		g, err := Open(o)
		must(i.t, err)
		i.t.Cleanup(g.Close)
		return g
	}
}

func logIn(t *testing.T, g *Guard, token string) error {
	_, err := g.LogIn(t.Context(), from{}, token)
	return err
}

// refusing is what another node says whose file refuses users.
func refusing(names ...string) map[string]*Standing {
	s := &Standing{}
	for _, name := range names {
		s.Refused = append(s.Refused, config.RefusedUser+name)
	}
	return map[string]*Standing{"b/1": s}
}

func TestARevocationMatchesEveryNameOfAUserInAnyCase(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	_, open := i.node()
	g := open()
	g.Hear(refusing("Bo@example.ORG"))
	for _, claim := range []string{"sub", "email", "preferred_username", "upn", "uid", "oid"} {
		said := claims{"sub": "by " + claim}
		said[claim] = "BO@Example.org"
		must(t, says(logIn(t, g, i.token(said)), "by the entry user:bo@example.org"))
	}
	must(t, logIn(t, g, i.token(claims{"sub": "cY@example.org", "groups": nil})))

	older, err := g.provider.Session(provider.User{Name: "00u1", Groups: []string{"staff"}, Until: time.Now().Add(time.Hour)})
	must(t, err)
	must(t, says(logIn(t, g, older), "sign in again"))
	g.Hear(refusing())
	must(t, logIn(t, g, older))
}

func TestARevocationFollowsTheSubjectToOtherTokensAndNodes(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	file, open := i.node()
	_, openOther := i.node()
	g, other := open(), openOther()
	bare, ana := i.token(claims{"sub": "00u1"}), i.token(claims{"sub": "ana"})
	must(t, logIn(t, g, i.token(claims{"sub": "00u1", "email": "bo@example.org", "preferred_username": "ana"})))
	must(t, logIn(t, other, bare))
	for _, name := range []string{"Bo@example.org", "nobody"} {
		_, err := RefuseUser(file, name)
		must(t, err)
	}
	eventually(t, func() error {
		return says(logIn(t, g, i.token(claims{"sub": "1", "upn": "nobody", "exp": time.Now().Add(time.Minute).Unix()})), "refused")
	})
	reports := func(g *Guard, answers map[string]*Standing, want ...string) {
		t.Helper()
		if got := g.Hear(answers); !slices.Equal(got, want) {
			t.Errorf("it reports %q; want %q", got, want)
		}
	}
	const ended = "The revocation of the user bo@example.org has ended the tokens of 00u1"
	reports(g, nil, ended, "The revocation of the user nobody has ended the tokens of 1")
	reports(g, nil)
	reports(other, map[string]*Standing{"a/1": new(g.Standing(""))}, ended, "The revocation of the user nobody matches no token or session that this node has seen")

	other.Close()
	other = openOther()
	reports(other, map[string]*Standing{"a/1": nil})
	for _, g := range []*Guard{g, other} {
		must(t, says(logIn(t, g, bare), "listed as refused"))
		must(t, logIn(t, g, ana)) // whose name Bo had taken
	}
	other.Hear(map[string]*Standing{"a/1": {Subjects: g.Standing("").Subjects}})
	must(t, logIn(t, other, bare))
}

// Entra ID gives a user one oid, and another sub in each application.
func TestARevocationFollowsTheNameToTokensWithAnotherSubject(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	_, open := i.node("oid")
	_, openOther := i.node("oid")
	g, other := open(), openOther()
	session, err := g.provider.Session(provider.User{Name: "Oid-1", Subjects: []string{"sub1"}, Aliases: []string{"bo@example.org", "oid-1", "sub1"},
		Groups: []string{"staff"}, Until: time.Now().Add(time.Hour)})
	must(t, err)
	must(t, logIn(t, g, session))
	bo, ana := i.token(claims{"oid": "Oid-1", "sub": "sub2"}), i.token(claims{"oid": "Oid-2", "sub": "sub3"})
	must(t, logIn(t, other, bo))

	answers := refusing("bo@example.org")
	g.Hear(answers)
	answers["a/1"] = new(g.Standing(""))
	other.Hear(answers)
	for _, g := range []*Guard{g, other} {
		must(t, says(logIn(t, g, bo), "by the entry user:bo@example.org"))
		must(t, logIn(t, g, ana))
		g.Hear(refusing())
		must(t, logIn(t, g, bo))
	}
}

func TestAUserWithTooManyGroupsIsToldSo(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	_, open := i.node()
	token := i.token(claims{"sub": "1", "groups": nil, "_claim_names": claims{"groups": "src1"},
		"_claim_sources": claims{"src1": claims{"endpoint": i.url}}})
	must(t, says(logIn(t, open(), token), "use app roles"))
}

func TestAKnownTokenDoesNotWaitForTheListOfUsers(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	_, open := i.node()
	g, token := open(), i.token(claims{"sub": "ana"})
	must(t, logIn(t, g, token))
	g.seen.mu.Lock()
	defer g.seen.mu.Unlock()
	done := make(chan error, 1)
	go func() { done <- logIn(t, g, token) }()
	select {
	case err := <-done:
		must(t, err)
	case <-time.After(30 * time.Second):
		t.Error("the call waits for the lock")
	}
}

func TestANodeRemembersABoundedNumberOfUsers(t *testing.T) {
	var seen sightings
	now := time.Now()
	for i := range maxUsers + 10 {
		seen.add(provider.User{Name: fmt.Sprint(i), Until: now.Add(time.Minute)}, false)
	}
	seen.add(provider.User{Name: "last", Until: now.Add(time.Minute)}, false)
	seen.add(provider.User{Name: "last", Until: now.Add(time.Hour)}, false)
	seen.add(provider.User{Name: "last", Until: now.Add(time.Second)}, false)
	if first, later := len(seen.current(now)), len(seen.current(now.Add(time.Minute))); first != maxUsers || later != 1 || seen.count != 1 {
		t.Errorf("%d users, then %d, counted as %d", first, later, seen.count)
	}
}
