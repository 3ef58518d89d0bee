package outlet

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// failOneIn is how seldom an endpoint refuses a request, and how seldom it takes one and does not answer.
const failOneIn = 100

// Endpoint is a host that serves the webhooks of any number of jobs, and fails now and then.
type Endpoint struct {
	stage  *stage.Stage
	name   string
	mu     sync.Mutex
	random *rand.Rand
	jobs   map[string]*hook
}

// endpoints has the shared endpoint of each stage.
var endpoints sync.Map

// SharedEndpoint returns the endpoint that the host "webhook" of a schedule is. Call it in a stage.Kind's New.
func SharedEndpoint(s *stage.Stage) (*Endpoint, error) {
	if e, ok := endpoints.Load(s); ok {
		return e.(*Endpoint), nil
	}
	e, err := NewEndpoint(s, "webhook")
	if err == nil {
		endpoints.Store(s, e)
	}
	return e, err
}

// NewEndpoint serves until the stage closes. name is that of its host and of its target, and no other may have it.
func NewEndpoint(s *stage.Stage, name string) (*Endpoint, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	public, err := s.Network.AddServer(name, listener.Addr().String())
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	e := &Endpoint{stage: s, name: name, random: s.Random(name), jobs: map[string]*hook{}}
	server := &http.Server{Handler: e, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	s.Cleanup(func() { _ = server.Close() })
	addTarget(s, "webhook", name, "http://"+public+"/rows")
	return e, nil
}

// Webhook returns a job's sink at the endpoint.
func (e *Endpoint) Webhook(job Job) Outlet {
	e.mu.Lock()
	defer e.mu.Unlock()
	h := &hook{endpoint: e, bodies: map[string]string{}, keys: map[string]string{}}
	for _, r := range stage.Remember(e.stage, "the requests of "+job.Name+" to "+e.name, h.taken) {
		h.take(r.Key, r.Body)
	}
	e.jobs[job.Name] = h
	return Outlet{Kind: "a webhook", Host: e.name, Entry: "{webhook: {target: " + e.name + "}}", AtLeastOnce: true, WriteOnly: true, Reader: h}
}

// ServeHTTP implements http.Handler.
func (e *Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch h, luck := e.jobs[r.Header.Get("Watershed-Job")], e.random.IntN(failOneIn); {
	case err != nil, h == nil && e.stage.Past == nil:
		w.WriteHeader(http.StatusBadRequest)
	case luck == 0, h == nil: // the jobs of a recording run before their workload is set up
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		h.take(r.Header.Get("Idempotency-Key"), string(body))
		if luck == 1 {
			panic(http.ErrAbortHandler) // closes the connection
		}
	}
}

// hook is what an endpoint has taken for one job.
type hook struct {
	endpoint     *Endpoint
	bodies, keys map[string]string // each by the other
	requests     []request
	contents     Contents
}

type request struct{ Key, Body string }

func (h *hook) taken() []request {
	h.endpoint.mu.Lock()
	defer h.endpoint.mu.Unlock()
	return h.requests
}

// take skips a request that it has had. docs/guides/webhook.md promises one key for each body.
func (h *hook) take(key, body string) {
	otherBody, keyKnown := h.bodies[key]
	otherKey, bodyKnown := h.keys[body]
	switch {
	case keyKnown && otherBody == body:
		return
	case keyKnown:
		h.contents.flaw("idempotency key %q has two bodies: %s and %s", key, otherBody, body)
	case bodyKnown:
		h.contents.flaw("one body has the idempotency keys %q and %q: %s", otherKey, key, body)
	}
	h.bodies[key], h.keys[body] = body, key
	h.requests = append(h.requests, request{key, body})
	h.contents.add("request "+strconv.Itoa(len(h.contents.Versions)+1), []byte(body))
}

// Read implements Reader.
func (h *hook) Read(context.Context) (Contents, error) {
	h.endpoint.mu.Lock()
	defer h.endpoint.mu.Unlock()
	return h.contents, nil // later requests only append
}
