package httpapi

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/limit"
)

const (
	// writeWithin is how long a caller may leave an answer unread. It replaces the server's bound on the whole answer, which would
	// end every watch.
	writeWithin = 30 * time.Second
	// requestWait is how long a caller that finds no room is told to wait.
	requestWait = time.Second
)

// safeHeaders keep other origins from framing or loading an answer, and keep caches from storing it.
var safeHeaders = map[string]string{
	"Cache-Control":                "no-store",
	"Cross-Origin-Resource-Policy": "same-origin",
	"X-Content-Type-Options":       "nosniff",
	"X-Frame-Options":              "DENY",
}

// gate holds the rules that the API and the console share.
type gate struct {
	next                  http.Handler
	hosts                 []string
	origins               http.CrossOriginProtection
	connections, requests *limit.Limit
}

func newGate(o Options, next http.Handler) http.Handler {
	g := &gate{next: next, hosts: append([]string{"localhost"}, o.Hosts...), connections: o.Connections}
	g.requests = o.Bounds.Add(limit.New("http_requests", "requests", o.Connections.Most()/2, requestWait))
	answers := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "watershed_http_requests_total", Help: "Requests to the API and the console on the HTTP port, by status.",
	}, []string{"code"})
	answers.WithLabelValues("200")
	o.Registerer.MustRegister(answers)
	return promhttp.InstrumentHandlerCounter(answers, handler(g.serve))
}

func (g *gate) serve(w http.ResponseWriter, r *http.Request) error {
	for name, value := range safeHeaders {
		w.Header().Set(name, value)
	}
	// Requests take at most half of the port's connections, and idle ones a quarter. So /metrics and /healthz always find one.
	if g.connections.Used() > g.connections.Most()/4 {
		w.Header().Set("Connection", "close")
	}
	if err := g.check(r); err != nil {
		return err
	}
	if err := g.requests.Take(1); err != nil {
		return err
	}
	defer g.requests.Give(1)
	answer := &answer{ResponseWriter: w, control: http.NewResponseController(w)}
	defer answer.extend() // for what the server writes last
	g.next.ServeHTTP(answer, r)
	return nil
}

// check returns why a request is refused by its headers.
func (g *gate) check(r *http.Request) error {
	if host := (&url.URL{Host: r.Host}).Hostname(); !overTLS(r) && !g.isOwn(host) {
		return status.Errorf(codes.PermissionDenied, "the HTTP host name %.253q is not allowed: use the node's address, or add the name to http.hosts in its configuration file", host)
	}
	if err := g.origins.Check(r); err != nil {
		return status.Error(codes.PermissionDenied, "cross-origin requests are not allowed")
	}
	return nil
}

// isOwn reports whether a host is this node for sure. The owner of any other name can point it at the node, and a browser then takes
// the node for the origin of that owner's pages (DNS rebinding). With TLS the certificate prevents that.
func (g *gate) isOwn(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || slices.ContainsFunc(g.hosts, func(own string) bool { return strings.EqualFold(own, host) })
}

func overTLS(r *http.Request) bool {
	p, known := secure.PeerOf(r.Context())
	return known && !p.Plain
}

// answer gives each write its own deadline.
type answer struct {
	http.ResponseWriter
	control  *http.ResponseController
	patience time.Duration // beyond writeWithin
}

func (a *answer) extend() {
	_ = a.control.SetWriteDeadline(time.Now().Add(writeWithin + a.patience)) // if the connection is closed, the write fails too
}

func (a *answer) Write(b []byte) (int, error) {
	a.extend()
	return a.ResponseWriter.Write(b)
}

// Flush implements http.Flusher.
func (a *answer) Flush() {
	a.extend()
	_ = a.control.Flush() // a failure ends the request's context
}

// Unwrap serves http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// sendf writes a part of a stream, and sends it at once.
func sendf(w http.ResponseWriter, format string, args ...any) error {
	if _, err := fmt.Fprintf(w, format, args...); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
}
