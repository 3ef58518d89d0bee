package access

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
)

// from is a connection of which only the other end is known.
type from struct {
	net.Conn
	peer secure.Peer
}

func (c from) Peer() secure.Peer { return c.peer }

// password gives a process a token, and returns it.
func (p *process) password(a *secure.Authority, until time.Duration) string {
	token, err := os.ReadFile(filepath.Join(p.token(a, "ana", until), secure.TokenFile))
	must(p.t, err)
	return string(token)
}

func TestSQLClientsLogInAsOtherCallersDo(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	p := prepare(t, authority, "a", lasting(-day, day))
	token := p.password(authority, day)
	p.start()
	cert, err := authority.Issue(t.TempDir(), ana, nil, lasting(-day, day))
	must(t, err)
	for name, c := range map[string]struct {
		peer           secure.Peer
		token, refusal string
	}{
		"a token":               {token: token},
		"a wrong token":         {token: "wst_", refusal: "the token is not known here"},
		"plain text":            {peer: secure.Peer{Plain: true}, refusal: "sslmode"},
		"a reader":              {peer: secure.Peer{Name: ana, Certificate: cert}},
		"a monitor":             {peer: secure.Peer{Name: secure.Name{Role: secure.Monitor}, Certificate: cert}, refusal: "SQL needs reader"},
		"another region's node": {peer: secure.Peer{Name: secure.Name{Role: secure.Node, Region: "b"}, Certificate: cert}, refusal: "may not"},
		"a refused certificate": {peer: secure.Peer{Refused: errors.New("it has ended")}, refusal: "it has ended"},
	} {
		conn := from{peer: c.peer}
		if asked := p.WantsToken(conn); asked != (c.token != "") {
			t.Errorf("%s: asked for a token: %t", name, asked)
		}
		_, err := p.LogIn(t.Context(), conn, c.token)
		if c.refusal != "" {
			err = says(err, c.refusal)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALoginEndsWithItsToken(t *testing.T) {
	t.Parallel()
	authority := newAuthority(t)
	p := prepare(t, authority, "a", lasting(-day, day))
	token := p.password(authority, time.Hour)
	login, err := p.start().LogIn(t.Context(), from{}, token)
	must(t, err)
	p.judgeStreams()
	must(t, login.Err())
	p.ahead.Store(int64(2 * time.Hour))
	if p.judgeStreams(); login.Err() == nil {
		t.Error("the login goes on")
	}
}
