package console

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/httpapi"
)

const (
	loginPath = Prefix + "login"
	maxLogin  = 16 << 10
)

type loginForm struct {
	Next    string // the page that the visitor has asked for
	Problem string
	SignIn  string // the address that leads to the provider, if there is one
	Secure  string // the address with TLS, if the request came without: then the page asks for no token
}

// loginFor returns the address of the login that leads back to a request's page.
func loginFor(r *http.Request) string {
	if r.Method != http.MethodGet || r.URL.RequestURI() == "/" {
		return loginPath
	}
	return link(loginPath, "next", r.URL.RequestURI())
}

// ownPage returns address if it is a page of the console, and else the first page. So no link can use the login to lead elsewhere.
func ownPage(address string) string {
	u, err := url.Parse(address)
	if err != nil || !strings.HasPrefix(address, Prefix) || path.Clean(u.Path) != u.Path {
		return "/"
	}
	return u.RequestURI()
}

func (c console) showLogin(w http.ResponseWriter, r *http.Request) {
	form := loginForm{Next: ownPage(r.URL.Query().Get("next"))}
	if peer, _ := secure.PeerOf(r.Context()); peer.Plain {
		form.Secure = (&url.URL{Scheme: "https", Host: r.Host, Path: "/"}).String()
	}
	c.renderLogin(w, http.StatusOK, form)
}

// logIn sets the cookie, if the API accepts the token.
func (c console) logIn(w http.ResponseWriter, r *http.Request) {
	err := parseForm(w, r, maxLogin)
	token, next := strings.TrimSpace(r.PostForm.Get("token")), ownPage(r.PostForm.Get("next"))
	if err == nil {
		err = c.try(r, token)
	}
	if err != nil {
		c.renderLogin(w, http.StatusForbidden, loginForm{Next: next, Problem: status.Convert(err).Message()})
		return
	}
	httpapi.SetCookie(w, token)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// try returns why a token does not open the console.
func (c console) try(r *http.Request, token string) error {
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return status.Error(codes.InvalidArgument, "That is not a valid token. Paste only the token that `watershed token new` printed, without spaces.")
	}
	_, end, err := c.begin(httpapi.WithToken(r, token), pageWait)
	end()
	return err
}

func logOut(w http.ResponseWriter, r *http.Request) {
	httpapi.ClearCookie(w)
	http.Redirect(w, r, loginPath, http.StatusSeeOther)
}

func (c console) renderLogin(w http.ResponseWriter, code int, form loginForm) {
	if c.node.Provider != nil {
		form.SignIn = link(signInPath, "next", form.Next)
	}
	render(w, "login.html", screen{view: view{Title: "Log in", Data: form, Still: true, status: code}})
}
