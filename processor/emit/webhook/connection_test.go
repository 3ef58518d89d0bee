package webhook

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/processor/emit/emittest"
)

// The endpoint answers nothing on the connections that it had at first, and all on new ones.
func TestATryWithoutAnAnswerIsFollowedByOneOnANewConnection(t *testing.T) {
	type number struct{}
	var opened, dead atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Context().Value(number{}).(int32) <= dead.Load() {
			panic(http.ErrAbortHandler) // it ends the stream, and leaves the connection open
		}
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, number{}, opened.Add(1))
	}
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	r := receive(t)
	r.target["url"] = server.URL
	node, trusted := r.opener().(*Opener), x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	node.client.Transport.(*http.Transport).TLSClientConfig.RootCAs = trusted
	spec := emittest.Spec(t, "key: [k], aggregates: {n: count()}", "{webhook: {target: hook, dead_letters: {topic: dead, attempts: 2}}}")
	for i := range 3 {
		if err := r.try(node, spec, fmt.Sprint(i)); err != nil || len(r.letters) > 0 {
			t.Fatalf("row %d: %v, and %d dead letters", i, err, len(r.letters))
		}
		dead.Store(opened.Load())
	}
}
