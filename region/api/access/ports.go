package access

import (
	"errors"
	"net"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
)

// The ports, as logs and metrics name them.
const (
	raftPort = "raft"
	grpcPort = "grpc"
	httpPort = "http"
	sqlPort  = "sql"
)

// Raft returns a listener that accepts only nodes of this region. Without TLS it returns raw.
func (g *Guard) Raft(raw net.Listener) net.Listener {
	if g.id == nil {
		return raw
	}
	return g.id.Listen(raw, secure.Port{Name: raftPort, Admit: func(p secure.Peer) error {
		switch {
		case p.Plain && g.Mode().TakesPlain():
			g.notePlain(raftPort, p)
			return nil
		case p.Plain:
			return errors.New("the Raft connection is in plain text, but this node has tls.mode: require; set tls.mode to prefer or require on the other node")
		case p.Refused != nil:
			return p.Refused
		case p.Certificate == nil:
			return errors.New("the Raft connection is refused, because no client certificate was presented: check the `tls` settings of the connecting node")
		}
		return p.Name.Is(secure.Name{Role: secure.Node, Region: g.o.Self.Region})
	}})
}

// GRPC returns the listener of the gRPC port of a node with TLS. Nodes, and plain connections while those may do
// everything, come out of the listener itself; all others out of its Apart. take limits all but nodes, so that clients
// can't keep nodes out.
func (g *Guard) GRPC(raw net.Listener, take func() (release func(), ok bool)) *secure.Listener {
	return g.id.Listen(raw, secure.Port{
		Name: grpcPort, Protocol: "h2",
		Apart: func(p secure.Peer) bool { return p.Name.Role != secure.Node && !(p.Plain && g.Mode().TakesPlain()) },
		Bound: func(p secure.Peer) (func(), bool) {
			if p.Name.Role == secure.Node {
				return nil, true
			}
			return take()
		},
	})
}

// HTTP returns the listener of the pages, whose server needs secure.ConnContext. Without TLS it returns raw.
func (g *Guard) HTTP(raw net.Listener) net.Listener {
	if g.id == nil {
		return raw
	}
	return g.id.Listen(raw, secure.Port{Name: httpPort, Protocol: "http/1.1"})
}

// notePlain counts a plain connection that tls.mode require would refuse, and logs its origin once an hour.
func (g *Guard) notePlain(port string, p secure.Peer) {
	if !p.FirstUse() {
		return
	}
	g.counts.plain.WithLabelValues(port).Inc()
	if host, _, _ := net.SplitHostPort(p.Remote); g.plain.Due(port + host) {
		g.o.Logger.Warn("a connection came in plain text", "port", port, "from", host)
	}
}

// pageRow says who may see a page. Pages not listed here are for operators.
func pageRow(path string) Row {
	switch {
	case path == "/" || path == "/healthz" || path == "/readyz" || path == "/freshz":
		return Row{Least: Anybody}
	case path == "/metrics" || path == "/metrics/shards":
		return Row{Least: secure.Monitor, On: Deployment}
	}
	return Row{Least: secure.Operator}
}

// Pages returns a handler that serves each page only to those who may see it.
func (g *Guard) Pages(next http.Handler) http.Handler {
	if g.id == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		row := pageRow(r.URL.Path)
		what, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if what != "metrics" && what != "debug" { // what strangers write stays out of the log
			what = "..."
		}
		_, err := g.judge(r.Context(), httpPort, "/"+what, row, r.Header.Values("Authorization"), nil)
		switch s := status.Convert(err); s.Code() {
		case codes.OK:
			next.ServeHTTP(w, r)
		case codes.Unauthenticated:
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, s.Message(), http.StatusUnauthorized)
		default:
			http.Error(w, s.Message(), http.StatusForbidden)
		}
	})
}

// Monitors reports whether the caller of a page may also see metrics, and so the names of jobs, and whether it may read all data.
func (g *Guard) Monitors(r *http.Request) (names, data bool) {
	p, _ := secure.PeerOf(r.Context())
	if g.id == nil || p.Plain && g.Mode().TakesPlain() {
		return true, true
	}
	c, err := g.identify(httpPort, p, r.Header.Values("Authorization"))
	if err != nil {
		return false, false
	}
	return g.permit(c, "", pageRow("/metrics"), nil) == nil, g.permit(c, "", Row{Least: secure.Reader}, nil) == nil
}
