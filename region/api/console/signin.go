package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/httpapi"
)

const (
	signInPath   = Prefix + "sign-in"
	signedInPath = Prefix + "signed-in"
	// attemptCookie ties the provider's answer to the browser that has asked for it.
	attemptCookie = "__Host-watershed-sign-in"
	attemptLasts  = 10 * time.Minute
)

// Provider signs people in. access.Guard implements it.
type Provider interface {
	BeginSignIn(ctx context.Context, back, state, secret string) (address string, _ error)
	FinishSignIn(ctx context.Context, back, state, secret, code string) (token string, _ error)
}

// returnAddress follows the request's host. The provider leads back only to addresses that are registered there.
func returnAddress(r *http.Request) string {
	return (&url.URL{Scheme: "https", Host: r.Host, Path: signedInPath}).String()
}

func keepAttempt(w http.ResponseWriter, attempt url.Values, lasts time.Duration) {
	http.SetCookie(w, &http.Cookie{
		Name: attemptCookie, Value: attempt.Encode(), MaxAge: int(lasts.Seconds()),
		Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}

// signIn sends the browser to the provider.
func (c console) signIn(w http.ResponseWriter, r *http.Request) {
	if peer, _ := secure.PeerOf(r.Context()); peer.Plain {
		c.showLogin(w, r)
		return
	}
	attempt := url.Values{"state": {rand.Text()}, "secret": {rand.Text() + rand.Text()}, "next": {ownPage(r.URL.Query().Get("next"))}}
	address, err := c.node.Provider.BeginSignIn(r.Context(), returnAddress(r), attempt.Get("state"), attempt.Get("secret"))
	if err != nil {
		c.renderLogin(w, http.StatusServiceUnavailable, loginForm{Next: attempt.Get("next"), Problem: err.Error()})
		return
	}
	keepAttempt(w, attempt, attemptLasts)
	http.Redirect(w, r, address, http.StatusSeeOther)
}

// signedIn takes the browser back from the provider, and begins its session.
func (c console) signedIn(w http.ResponseWriter, r *http.Request) {
	var attempt url.Values
	if cookie, err := r.Cookie(attemptCookie); err == nil {
		attempt, _ = url.ParseQuery(cookie.Value) // a damaged one has no state
	}
	next := ownPage(attempt.Get("next"))
	token, err := c.redeem(r, attempt)
	if err == nil {
		err = c.try(r, token)
	}
	if err != nil {
		c.renderLogin(w, http.StatusForbidden, loginForm{Next: next, Problem: status.Convert(err).Message()})
		return
	}
	keepAttempt(w, nil, -time.Second)
	httpapi.SetCookie(w, token)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

func (c console) redeem(r *http.Request, attempt url.Values) (token string, _ error) {
	answer := r.URL.Query()
	switch state := attempt.Get("state"); {
	case state == "" || state != answer.Get("state"):
		return "", errors.New("this sign-in was not started in this browser, or has expired: sign in again")
	case answer.Has("error"):
		return "", fmt.Errorf("sign-in failed: the identity provider returned %.100s: %.200s", answer.Get("error"), answer.Get("error_description"))
	}
	return c.node.Provider.FinishSignIn(r.Context(), returnAddress(r), attempt.Get("state"), attempt.Get("secret"), answer.Get("code"))
}
