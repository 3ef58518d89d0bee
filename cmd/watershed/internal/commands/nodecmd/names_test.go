package nodecmd

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/base/config"
)

// TestANodeWaitsForItsOwnName: a node waits until its name resolves, but not for addresses.
func TestANodeWaitsForItsOwnName(t *testing.T) {
	asked := map[string]int{}
	lookup := func(_ context.Context, host string) ([]string, error) {
		if asked[host]++; host == "ws-0.ws" && asked[host] < 3 {
			return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		}
		return []string{"10.0.0.1"}, nil
	}
	awaitNames(t.Context(), config.Listen{Raft: "ws-0.ws:7400", GRPC: "10.0.0.1:7401", HTTP: ":7402"}, time.Minute, hclog.NewNullLogger(), lookup)
	if len(asked) != 1 || asked["ws-0.ws"] != 3 {
		t.Errorf("asked for %v", asked)
	}
	ctx, stop := context.WithCancel(t.Context())
	stop()
	awaitNames(ctx, config.Listen{Raft: "never:7400"}, time.Minute, hclog.NewNullLogger(), func(context.Context, string) ([]string, error) {
		return nil, &net.DNSError{Err: "no such host", Name: "never", IsNotFound: true}
	})
}
