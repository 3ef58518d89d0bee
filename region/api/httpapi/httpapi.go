// Package httpapi serves a node's public API as JSON over HTTP, and guards the console beside it. It is a client of the gRPC services, so
// their roles, limits and audit lines apply.
package httpapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/base/limit"
)

// Options configures an API.
type Options struct {
	Caller Caller
	// Console serves the paths that are not the API's. It may be nil. It must change nothing on GET, and bound the bodies that it reads.
	Console http.Handler
	// Hosts are the names by which callers in plain text may reach the port, besides localhost.
	Hosts []string
	// Connections is the bound of the whole port. The API and the console leave a quarter of it to the node's other pages.
	Connections *limit.Limit
	Bounds      *limit.Set // exports the bound on requests
	Registerer  prometheus.Registerer
	Version     string
	Subscribed  *limit.Limit // bounds the keys that are remembered for watches with a snapshot
}

// API is the handler of the API and the console. Close it after its last request.
type API struct {
	http.Handler
	caller     Caller
	subscribed *limit.Limit
	slow       prometheus.Counter
	tables     *client.Client // shared by requests, so that their writes share a session

	mu   sync.Mutex
	sets map[string]*client.Client // see sharedWriter
}

// New returns an API.
func New(o Options) (*API, error) {
	tables, err := newClient()
	if err != nil {
		return nil, err
	}
	a := &API{caller: o.Caller, subscribed: o.Subscribed, slow: limit.SlowSubscribers("http"), tables: tables, sets: map[string]*client.Client{}}
	o.Registerer.MustRegister(a.slow)
	api := http.NewServeMux()
	for _, m := range publicMethods() {
		api.Handle("POST "+m.path(), a.method(m))
	}
	routes := a.routes()
	for _, x := range routes {
		api.Handle(x.verb+" "+x.path, x.handler)
	}
	api.Handle("GET "+openAPIPath, serveOpenAPI(o.Version, routes))

	all := http.NewServeMux()
	all.Handle("/v1/", a.admitted(api))
	for _, s := range publicServices() {
		all.Handle("/"+string(s.FullName())+"/", a.admitted(api))
	}
	if o.Console != nil {
		all.Handle("/", o.Console)
	}
	a.Handler = newGate(o, all)
	return a, nil
}

// Close releases what requests share.
func (a *API) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.tables.Close()
	for _, c := range a.sets {
		err = errors.Join(err, c.Close())
	}
	return err
}

// admitted gives next the requests of known callers, each with its whole body in memory, and with a context for callersConn.
func (a *API) admitted(next http.Handler) http.Handler {
	return handler(func(w http.ResponseWriter, r *http.Request) error {
		ctx, conn, err := a.caller(r)
		if err != nil {
			return err
		}
		body, err := readBody(r)
		if err != nil {
			return err
		}
		r = r.WithContext(withConn(ctx, conn))
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
		return nil
	})
}

// maxBody bounds a request's body. A job file of 1 MiB fits, in base64.
const maxBody = 2 << 20

// maxDrained bounds a refused body that is read all the same. Many clients send the whole request before they read, and would
// see a reset connection in place of the response.
const maxDrained = 4 * maxBody

var errTooLarge = refusal{http.StatusRequestEntityTooLarge, status.Errorf(codes.ResourceExhausted, "the request body exceeds the limit of %d bytes", maxBody)}

func readBody(r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody {
		if r.ContentLength <= maxDrained && r.Header.Get("Expect") == "" {
			_, _ = io.Copy(io.Discard, r.Body) // the response is the same if that fails
		}
		return nil, errTooLarge
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
	if err != nil {
		return nil, invalidf("read the body: %v", err)
	}
	if len(body) > maxBody {
		return nil, errTooLarge
	}
	return body, nil
}

// handler is an http.Handler that leaves the answer to an error. It returns one only before it has written anything.
type handler func(http.ResponseWriter, *http.Request) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		writeError(w, r, err)
	}
}
