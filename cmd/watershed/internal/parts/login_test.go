package parts

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log/kafka"
)

// If a node's login is refused, the node says so, and continues once it is accepted. It does not end, since others may need
// its data.
func TestANodeReportsARefusedLoginAndGoesOnOnceAccepted(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "hunter2"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	var taken atomic.Bool
	broker.ControlKey(int16(kmsg.SASLAuthenticate), func(in kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		if taken.Load() {
			return nil, nil, false
		}
		out := in.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		out.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return out, nil, true
	})
	t.Setenv("WATERSHED_TEST_PASSWORD", "hunter2")
	k := &cluster{logger: hclog.NewNullLogger(), up: make(chan struct{}), every: 10 * time.Millisecond, config: kafka.Config{Brokers: broker.ListenAddrs(),
		SASL: &kafka.SASL{Mechanism: "plain", User: "app", Password: "env:WATERSHED_TEST_PASSWORD"}}}
	defer k.close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connected := make(chan error, 1)
	go func() { connected <- k.connect(ctx) }()
	says := func() string { return strings.Join(k.Held(), " ") }
	for tick := time.NewTicker(10 * time.Millisecond); !strings.Contains(says(), "SASL_AUTHENTICATION_FAILED"); {
		select {
		case <-tick.C:
		case err := <-connected:
			t.Fatalf("it has given up: %v", err)
		}
	}
	taken.Store(true)
	if err := <-connected; err != nil {
		t.Fatal(err)
	}
	if s := says(); s != "" {
		t.Errorf("logged in, it says %q", s)
	}
}
