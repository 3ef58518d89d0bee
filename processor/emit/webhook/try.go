package webhook

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
)

// defaultPorts has the port of each scheme that an endpoint or a proxy can have.
var defaultPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

// Try implements emit.Trier. It only connects, to the proxy if there is one: an endpoint may act on any request.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	e, err := o.endpoint(spec.Sinks[0])
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, nil)
	if err != nil {
		return errors.New("the target's URL can't be called")
	}
	proxy, err := http.ProxyFromEnvironment(req)
	if err != nil {
		return errors.New("the proxy's URL can't be called")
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

// Ping implements emit.Pinger.
func (o *Opener) Ping(ctx context.Context, target string) error {
	return o.Try(ctx, emit.Spec{Sinks: []job.Sink{job.WebhookSink{Endpoint: target}}})
}
