package httpapi

import (
	"context"
	"net/http"

	"google.golang.org/grpc"
)

// Caller returns a connection to the node's public API, and the context for calls on it. The calls count as those of the request's
// sender, and both end with the request. The error is a gRPC status: UNAUTHENTICATED if the sender has to present a token.
type Caller func(*http.Request) (context.Context, grpc.ClientConnInterface, error)

// cookieName has the prefix by which browsers take a cookie only over TLS, and only for the host that sets it.
const cookieName = "__Host-watershed-token"

// Authorization returns the credentials of a request as values of the header Authorization: that header, or else the cookie.
func Authorization(r *http.Request) []string {
	if values := r.Header.Values("Authorization"); len(values) > 0 {
		return values
	}
	if c, err := r.Cookie(cookieName); err == nil {
		return []string{"Bearer " + c.Value}
	}
	return nil
}

// WithToken returns a copy of r that presents a token in place of its own credentials. A Caller then tells whether the token is good.
func WithToken(r *http.Request, token string) *http.Request {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token)
	return r
}

// SetCookie makes a browser present a token until it is closed. Only a node with TLS takes tokens.
func SetCookie(w http.ResponseWriter, token string) { http.SetCookie(w, cookie(token)) }

// ClearCookie makes a browser forget its token.
func ClearCookie(w http.ResponseWriter) {
	c := cookie("")
	c.MaxAge = -1
	http.SetCookie(w, c)
}

// cookie is Lax and not Strict, so that a link in an alert opens the console logged in. No GET changes anything.
func cookie(token string) *http.Cookie {
	return &http.Cookie{Name: cookieName, Value: token, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}
