package httpapi

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
)

// node stands in for the gRPC services.
type node struct {
	api               *API
	region, tableType string
	stream            chan any // the messages of a stream, or its error

	mu     sync.Mutex
	calls  int
	denial error
	down   int // so many calls find the node unavailable
	writes []*watershedv1.WriteRequest
}

func newNode(t testing.TB) *node {
	n := &node{region: "a", tableType: "counter", stream: make(chan any, 10)}
	var err error
	n.api, err = New(Options{
		Caller:  func(r *http.Request) (context.Context, grpc.ClientConnInterface, error) { return r.Context(), n, nil },
		Console: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { n.count() }),
		Hosts:   []string{"node.example.org"}, Connections: limit.New("connections", "", 8, 0), Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.api.Close() })
	return n
}

func (n *node) count() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls++
}

func (n *node) Invoke(_ context.Context, _ string, in, out any, _ ...grpc.CallOption) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls++
	if _, err := proto.Marshal(in.(proto.Message)); err != nil {
		return err
	}
	if n.denial != nil {
		return n.denial
	}
	if n.down > 0 {
		n.down--
		return status.Error(codes.Unavailable, "no leader")
	}
	switch out := out.(type) {
	case *watershedv1.ShowTableResponse:
		out.Table = &watershedv1.Table{Type: n.tableType}
	case *watershedv1.OpenSessionResponse:
		out.Session = &watershedv1.WriteSession{BornMs: time.Now().UnixMilli(), Nonce: uint64(n.calls)}
		out.LifeMs, out.Region, out.Type, out.TableId, out.Shards = time.Hour.Milliseconds(), n.region, n.tableType, make([]byte, 16), 1
	case *watershedv1.WriteResponse:
		n.writes, out.Region = append(n.writes, in.(*watershedv1.WriteRequest)), n.region
	}
	return nil
}

func (n *node) NewStream(ctx context.Context, _ *grpc.StreamDesc, _ string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	n.count()
	return stream{ctx: ctx, messages: n.stream}, nil
}

type stream struct {
	grpc.ClientStream // for the methods that nothing calls
	ctx               context.Context
	messages          chan any
}

func (stream) CloseSend() error { return nil }

func (stream) SendMsg(m any) error {
	_, err := proto.Marshal(m.(proto.Message))
	return err
}

func (s stream) RecvMsg(out any) error {
	select {
	case <-s.ctx.Done():
		return status.FromContextError(s.ctx.Err()).Err()
	case next := <-s.messages:
		if err, ok := next.(error); ok {
			return err
		}
		b, _ := proto.Marshal(next.(proto.Message))
		return proto.Unmarshal(b, out.(proto.Message))
	}
}

var columns = &watershedv1.Columns{Key: []string{"k"}}

func rowOf(key string) []*watershedv1.Row {
	return []*watershedv1.Row{{Key: []*watershedv1.Value{{Kind: &watershedv1.Value_Text{Text: key}}}}}
}

// request makes a request of "METHOD PATH", a body, and headers such as "Name: value".
func request(line, body string, headers ...string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	r := httptest.NewRequest(method, "http://localhost:7402"+path, strings.NewReader(body))
	r.RequestURI = ""
	r.Header.Set("Content-Type", jsonType)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	return r
}

func (n *node) answer(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	n.api.ServeHTTP(w, r)
	return w
}

// pipes is a listener in memory, so it works under synctest's clock.
type pipes chan net.Conn

func (l pipes) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, io.EOF
}

func (l pipes) Close() error { close(l); return nil }

func (pipes) Addr() net.Addr { return &net.UnixAddr{} }

// open sends a request to a server that has the timeouts of a node's.
func (n *node) open(t *testing.T, r *http.Request) *http.Response {
	t.Helper()
	server, l := &http.Server{Handler: n.api, ReadTimeout: 30 * time.Second, WriteTimeout: 2 * time.Minute}, make(pipes)
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		l <- far
		return near, nil
	}}
	answer, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { answer.Body.Close() })
	return answer
}

func keyAged(age time.Duration, unique string) string {
	return fmt.Sprintf("Idempotency-Key: %d-%s", time.Now().Add(-age).Unix(), unique)
}
