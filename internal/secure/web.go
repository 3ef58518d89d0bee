package secure

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"
)

const (
	webTimeout   = 10 * time.Second
	maxWebAnswer = 1 << 20
)

// IsPrivateURL reports whether nobody on the network can read or change a request to an address, which names no user.
func IsPrivateURL(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	local := ip.IsLoopback() || u.Hostname() == "localhost"
	return u.Scheme == "https" || (u.Scheme == "http" && local)
}

// WebClient returns a client for rare, small requests that carry secrets or fetch keys. It goes only to private URLs, also when it is
// redirected, and keeps no connection open.
func (t *Dialer) WebClient() *http.Client {
	return &http.Client{Transport: webTransport{t}, Timeout: webTimeout}
}

type webTransport struct{ dialer *Dialer }

// RoundTrip implements http.RoundTripper.
func (t webTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !IsPrivateURL(r.URL.String()) {
		return nil, fmt.Errorf("the request to %s was not sent, because it would not use TLS: use an https URL", r.URL.Host)
	}
	config, err := t.dialer.load()
	if err != nil {
		return nil, err
	}
	transport := http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	answer, err := transport.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxWebAnswer)
	}
	return answer, err
}
