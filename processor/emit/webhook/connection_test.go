package webhook

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lease"
	"github.com/watershed-db/watershed/internal/sinks"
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

func TestOutletsShareConnectionsAndATargetThatHangsLeavesSome(t *testing.T) {
	const shared, outlets = 8, 20
	var hanging atomic.Int32
	half, healed := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hangs" {
			if hanging.Add(1) == shared/2 {
				close(half)
			}
			<-healed
		}
	}))
	defer server.Close()
	r := receive(t)
	node := New(sinks.Targets{"hangs": {"url": server.URL + "/hangs"}, "works": {"url": server.URL + "/works"}}, r, r.rejects)
	defer node.Close()
	node.leases = lease.NewPool(shared, shared)
	send := func(target string) *errgroup.Group {
		all := new(errgroup.Group)
		for shard := range uint32(outlets) {
			spec := emittest.Spec(t, "key: [k], aggregates: {n: count()}", "{webhook: {target: "+target+"}}")
			spec.Shard = shard
			all.Go(func() error {
				return emittest.Send(t, node, spec, "", emittest.Typed(0, 1, crdt.Text("k"), crdt.Int(1)))
			})
		}
		return all
	}
	waiting := send("hangs")
	<-half
	err := send("works").Wait()
	inProgress := hanging.Load()
	close(healed)
	if err = errors.Join(err, waiting.Wait()); err != nil || inProgress != shared/2 {
		t.Errorf("%d requests have hung at once; %v", inProgress, err)
	}
}
