package console

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/secure"
)

func TestAStrangerLogsInAndComesBackToThePage(t *testing.T) {
	f := newFake(t)
	f.require("right-secret")
	login := f.get(eventsPath + "?kind=call").Header.Get("Location")
	if page := f.get(login); !strings.Contains(page.html, `value="/console/events?kind=call"`) || strings.Contains(page.html, "rides") {
		t.Errorf("%s forgets the page, or names the deployment: %s", login, page.html)
	}
	for _, token := range []string{"wrong-secret", "", "secret\r\nX: y", strings.Repeat("secret", maxLogin)} {
		page := f.post(loginPath, url.Values{"token": {token}})
		if page.StatusCode != http.StatusForbidden || len(page.Cookies()) > 0 || strings.Contains(page.html, "secret") {
			t.Errorf("%.20q: status %d, cookies %v: %s", token, page.StatusCode, page.Cookies(), page.text("main"))
		}
	}
	in := f.post(loginPath, url.Values{"token": {" right-secret\n"}, "next": {eventsPath + "?kind=call"}})
	r := httptest.NewRequest(http.MethodGet, in.Header.Get("Location"), nil)
	r.AddCookie(in.Cookies()[0])
	if page := f.send(r); !strings.Contains(page.html, "Log out") || page.text("events") == "" {
		t.Errorf("after the login: %s", page.html)
	}
	if out := f.post(Prefix+"logout", nil).Cookies(); len(out) != 1 || out[0].MaxAge >= 0 {
		t.Errorf("logging out sets %v", out)
	}
}

func FuzzTheLoginLeadsOnlyToTheConsole(f *testing.F) {
	for _, next := range []string{"", "//elsewhere.invalid", "https://elsewhere.invalid/console/", `/console/../\elsewhere.invalid`,
		"/console/%2e%2e/debug/pprof/", "/debug/pprof/profile", "/console/nodes?a=b"} {
		f.Add(next)
	}
	f.Fuzz(func(t *testing.T, next string) {
		to := newFake(t).post(loginPath, url.Values{"token": {"t"}, "next": {next}}).Header.Get("Location")
		path, _, _ := strings.Cut(to, "?")
		if path, _ = url.PathUnescape(path); to != "" && to != "/" && (!strings.HasPrefix(to, Prefix) || strings.Contains(path, "/../")) {
			t.Errorf("%q leads to %q", next, to)
		}
	})
}

// plainConn is a connection without TLS to a node that has TLS.
type plainConn struct{ net.Conn }

func (plainConn) Peer() secure.Peer { return secure.Peer{Plain: true} }

func TestTheLoginAsksForNoTokenInPlainText(t *testing.T) {
	ctx := secure.ConnContext(context.Background(), plainConn{})
	page := newFake(t).send(httptest.NewRequestWithContext(ctx, http.MethodGet, "http://node.invalid:7402"+loginPath, nil))
	page.expect(t, http.StatusOK, "login", "https://node.invalid:7402/")
	if strings.Contains(page.html, `name="token"`) {
		t.Error("the page has a field for the token")
	}
}
