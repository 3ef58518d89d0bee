package parts

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/region/base/config"
)

// A restart would end such a node's work, so its successor must not be excused by the failed login.
func TestARunningNodeKeepsItsConnectionAfterItsLoginIsRevoked(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "hunter2"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	version := filepath.Join(t.TempDir(), "version")
	if err := os.WriteFile(version, []byte("first"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv(secretsVersionVariable, version)
	t.Setenv("WATERSHED_TEST_PASSWORD", "hunter2")
	n := New(config.Config{Region: "a", Regions: []config.Region{{Name: "a"}}, Kafka: kafka.Config{Brokers: broker.ListenAddrs(),
		SASL: &kafka.SASL{Mechanism: "plain", User: "app", Password: "env:WATERSHED_TEST_PASSWORD"}}}, nil, hclog.NewNullLogger())
	defer n.Close()
	expect := func(when string, connected, logsIn bool) {
		t.Helper()
		report, passed := n.check(t.Context(), nil), map[string]bool{}
		for _, c := range report.GetChecks() {
			passed[c.GetWhat()] = c.GetError() == ""
		}
		if passed[rollout.Connection] != connected || passed["kafka"] != logsIn || report.GetSecretsVersion() != "first" {
			t.Errorf("%s: %v", when, report)
		}
	}
	expect("before it connects", false, true)
	if err := n.kafka.connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect("connected", true, true)
	broker.ControlKey(int16(kmsg.SASLAuthenticate), func(in kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		out := in.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		out.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return out, nil, true
	})
	expect("revoked", true, false)
}
