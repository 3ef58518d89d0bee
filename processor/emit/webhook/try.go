package webhook

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// defaultPorts has the port of each scheme that an endpoint or a proxy can have.
var defaultPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

// Try implements emit.Trier. Unless rows are stuck, it only connects, to the proxy if there is one: an endpoint may act on any request.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	e, err := o.endpoint(spec.Sinks[0])
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, nil)
	if err != nil {
		return errors.New("the webhook target's URL is not a valid HTTP URL")
	}
	if spec.Stuck {
		return o.askServer(req)
	}
	proxy, err := http.ProxyFromEnvironment(req)
	if err != nil {
		return errors.New("the proxy URL in HTTPS_PROXY or HTTP_PROXY is invalid")
	}
	to := cmp.Or(proxy, req.URL)
	dial := new(net.Dialer).DialContext
	if to.Scheme == "https" {
		dial = new(tls.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), defaultPorts[to.Scheme])))
	if err != nil {
		return fmt.Errorf("the endpoint does not answer: %w", err)
	}
	_ = conn.Close() // it has answered
	return nil
}

// askServer turns a request into "OPTIONS *", which is addressed to the server and to none of its resources, and sends it without
// credentials. A connection alone proves little, since a proxy or a server that hangs accepts it too.
func (o *Opener) askServer(req *http.Request) error {
	req.Method = http.MethodOptions
	req.URL = &url.URL{Scheme: req.URL.Scheme, Host: req.URL.Host, Path: "*"}
	req.Header.Set("User-Agent", "watershed")
	response, err := o.client.Do(req)
	if err != nil {
		return noResponse(err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &statusError{status: response.StatusCode}
	}
	return nil
}

// Ping implements emit.Pinger.
func (o *Opener) Ping(ctx context.Context, target string) error {
	return o.Try(ctx, emit.Spec{Sinks: []sinks.Sink{sinks.WebhookSink{Endpoint: target}}})
}
