package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Pages serves a node's HTTP port: / lists the pages /metrics, /healthz, /readyz, /freshz and /debug/pprof.
type Pages struct {
	http *http.Server
	stop context.CancelCauseFunc // ends the contexts of requests
}

// contents is the first page, which lists the others.
const contents = `watershed node

/metrics         figures for Prometheus
/metrics/shards  what /metrics adds up, for each shard
/healthz         ok while the process serves
/readyz          ready, or what the node waits for
/freshz          fresh, or why clients should use another region
/debug/pprof/    profiles of the running process

Clients talk to the gRPC port: watershed topology --endpoint HOST:PORT
`

// NewPages returns a node's pages. ready returns what the node is waiting for before it is ready, and fresh why it is stale, or "".
// held lists what is held up although the node is ready, with or without what may quote data. api serves all other paths, and / to browsers; it may be nil.
func NewPages(figures *metrics.Registries, ready, fresh func() string, held func(withData bool) []string, api http.Handler, guard *access.Guard, logger hclog.Logger) *Pages {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, contents) })
	mux.Handle("GET /metrics", figures.Page())
	mux.Handle("GET /metrics/shards", figures.ShardsPage())
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if why := ready(); why != "" {
			http.Error(w, why, http.StatusServiceUnavailable)
			return
		}
		lines := []string{"ready"}
		if names, data := guard.Monitors(r); names {
			lines = append(lines, held(data)...)
		}
		fmt.Fprintln(w, strings.Join(lines, "\n"))
	})
	mux.HandleFunc("GET /freshz", func(w http.ResponseWriter, _ *http.Request) {
		if why := fresh(); why != "" {
			http.Error(w, why, http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "fresh")
	})
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	running, stop := context.WithCancelCause(context.Background())
	return &Pages{stop: stop, http: &http.Server{
		BaseContext: func(net.Listener) context.Context { return running },
		Handler:     beside(guard.Pages(mux), api), ConnContext: connContext, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second,
		WriteTimeout: 2 * time.Minute, IdleTimeout: time.Minute, // a profile takes long
		MaxHeaderBytes: 64 << 10,
		ErrorLog:       logger.Named("http").StandardLogger(&hclog.StandardLoggerOptions{InferLevels: true}),
	}}
}

// beside returns a handler that gives the node's own pages to pages, and all else to api, which may be nil.
func beside(pages, api http.Handler) http.Handler {
	if api == nil {
		api = withoutAPI(pages)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		own := slices.Contains([]string{"metrics", "healthz", "readyz", "freshz", "debug"}, first)
		if r.URL.Path == "/" {
			w.Header().Set("Vary", "Accept")
			own = !strings.Contains(r.Header.Get("Accept"), "text/html")
		}
		if own {
			pages.ServeHTTP(w, r)
		} else {
			api.ServeHTTP(w, r)
		}
	})
}

// withoutAPI returns a handler that tells those who look for the console or the API how to get them.
func withoutAPI(pages http.Handler) http.Handler {
	const off = "This node serves neither the console nor the API over HTTP: they need `http: {api: true}` in its file (docs/reference/http.md)"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case path == "/":
			fmt.Fprint(w, contents, "\n", off, "\n")
		case strings.HasPrefix(path, "/v1/"), strings.HasPrefix(path, "/watershed.v1."):
			http.Error(w, off, http.StatusNotFound)
		default:
			pages.ServeHTTP(w, r)
		}
	})
}

type clientKey struct{}

func connContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(secure.ConnContext(ctx, conn), clientKey{}, conn)
}

// ClientOf returns the connection on which a request came to Pages.
func ClientOf(r *http.Request) net.Conn { return r.Context().Value(clientKey{}).(net.Conn) }

// Serve answers requests on l until Stop, and closes l.
func (p *Pages) Serve(l net.Listener) error {
	if err := p.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve HTTP: %w", err)
	}
	return nil
}

// Stop ends all requests, after at most within. Their contexts end at once, with the cause http.ErrServerClosed.
func (p *Pages) Stop(within time.Duration) error {
	p.stop(http.ErrServerClosed)
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if err := p.http.Shutdown(ctx); err != nil {
		return p.http.Close()
	}
	return nil
}

// Held lists the jobs whose rows are not being sent from this node's shards, and why. The error of a sink or a fold may quote data.
func Held(r *router.Router, withData bool) (list []string) {
	for _, here := range r.Local().All() {
		for id, why := range here.Blocked() {
			if !withData {
				why = redact.Text(why, redact.Records)
			}
			if g := here.State().Generation(id); g != nil {
				list = append(list, fmt.Sprintf("rows of job %s wait in shard %d: %s", g.Name, here.Shard(), why))
			}
		}
	}
	slices.Sort(list)
	return list
}

// NotReady lists a node's shards that have no leader, lag behind it, are damaged, or lack the vote that the region's placement
// table gives them. It returns "" if there are none.
func NotReady(r *router.Router, table *placement.Table, node string) string {
	var why, waits, damaged, voteless []string
	for _, here := range r.Local().All() {
		if here.Damage() != nil {
			damaged = append(damaged, fmt.Sprint(here.Shard()))
		} else if !here.Ready() {
			waits = append(waits, fmt.Sprint(here.Shard()))
		}
	}
	var votes []int
	if table != nil {
		votes = table.Of(node)
	}
	for _, id := range votes {
		here := r.Replica(keyspace.ShardID(id))
		if here != nil && (here.Damage() != nil || !here.Ready()) {
			continue
		}
		if here == nil || !here.Votes(node) {
			voteless = append(voteless, fmt.Sprint(id))
		}
	}
	for _, x := range []struct {
		what   string
		shards []string
	}{{"damaged, to be rebuilt", damaged}, {"no leader, or not caught up", waits}, {"no vote yet", voteless}} {
		if len(x.shards) > 0 {
			why = append(why, x.what+": shard "+strings.Join(x.shards, ", "))
		}
	}
	if len(why) == 0 && table == nil {
		return "the region has no placement table yet"
	}
	if len(why) == 0 {
		if self, ok := table.Node(node); !ok || self.State == placement.Joining {
			return "the node waits for its share of the region's shards"
		}
	}
	return strings.Join(why, "; ")
}
