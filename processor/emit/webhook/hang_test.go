package webhook

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

// behindRelay returns an endpoint and a node whose connections to it can lose all packets.
func behindRelay(t *testing.T, http2 bool) (*receiver, *emittest.Relay, emit.Opener) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells what is unacknowledged")
	}
	r := receive(t)
	server := httptest.NewUnstartedServer(r.server.Config.Handler)
	server.EnableHTTP2 = http2
	server.StartTLS()
	t.Cleanup(server.Close)
	relay := emittest.NewRelay(t, server.Listener.Addr().String())
	relay.Fault, r.target["url"] = emittest.DropsPackets, "https://"+relay.Address
	node, trusted := r.opener().(*Opener), x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	node.client.Transport.(*http.Transport).TLSClientConfig.RootCAs = trusted
	return r, relay, node
}

func inBothProtocols(t *testing.T, test func(t *testing.T, http2 bool)) {
	t.Parallel()
	for _, http2 := range []bool{false, true} {
		t.Run(fmt.Sprint("http2=", http2), func(t *testing.T) {
			t.Parallel()
			test(t, http2)
		})
	}
}

const oneAttempt = ", dead_letters: {topic: dead, attempts: 1}"

func TestAHangingRequestIsRetriedOnANewConnectionAndIsNoAttempt(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, http2 bool) {
		r, relay, node := behindRelay(t, http2)
		if err := relay.Hangs(t, node, spec(t, oneAttempt), emittest.Typed(0, 1, crdt.Text("k"), crdt.Int(1))); err != nil || len(r.letters) > 0 {
			t.Errorf("the batch ends with %v, and %d dead letters", err, len(r.letters))
		}
		emittest.WantRevisions(t, lists.Map(r.of(""), func(req request) emittest.Row { return emittest.FromJSON(t, []byte(req.body), 1) }), 1, 2, 3)
	})
}

func TestARequestWhoseConnectionDiesAfterItHasArrivedIsRepeatedWithItsKey(t *testing.T) {
	long.Test(t, "it waits for TCP's probes")
	inBothProtocols(t, func(t *testing.T, http2 bool) {
		r, relay, node := behindRelay(t, http2)
		r.answer = func(http.ResponseWriter, string) {
			if len(r.got) == 1 {
				clock.Sleep(t.Context(), time.Second/2) // TCP delays its acknowledgement
				relay.Silence(t)
				clock.Sleep(t.Context(), time.Second)
			}
		}
		r.want(r.try(node, spec(t, oneAttempt), "a"), "")
		if got := r.of("a"); len(got) != 2 || len(r.letters) > 0 || got[0].header.Get("Idempotency-Key") != got[1].header.Get("Idempotency-Key") {
			t.Errorf("the endpoint got %v, and there are %d dead letters", got, len(r.letters))
		}
	})
}

func TestASlowEndpointGetsEachRowOnce(t *testing.T) {
	long.Test(t, "it waits for a slow endpoint")
	t.Parallel()
	const slow = 6 * time.Second
	for name, c := range map[string]struct {
		delays []time.Duration // before each request is read
		key    string
	}{
		"always":              {[]time.Duration{slow, slow}, "k"},
		"once":                {[]time.Duration{0, slow, 0}, "k"},
		"to read a large row": {[]time.Duration{0, 2 * slow}, strings.Repeat("k", 16<<20)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
				clock.Sleep(t.Context(), c.delays[int(requests.Add(1)-1)%len(c.delays)])
				_, _ = io.Copy(io.Discard, req.Body) // the sender would fail too
			}))
			defer server.Close()
			r := receive(t)
			r.target["url"] = server.URL
			node := r.opener()
			var err error
			for i := range c.delays {
				err = errors.Join(err, r.try(node, spec(t, ""), fmt.Sprint(i, c.key)))
			}
			if got := int(requests.Load()); err != nil || got != len(c.delays) {
				t.Errorf("%d rows take %d requests: %v", len(c.delays), got, err)
			}
		})
	}
}
