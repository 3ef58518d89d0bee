package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/jepsen/kafka"
)

// logIn makes a node log in to Kafka as the user watershed.
func (n *node) logIn(broker, password string) {
	n.t.Helper()
	secret := filepath.Join(n.t.TempDir(), "password")
	noError(n.t, os.WriteFile(secret, []byte(password), 0o600))
	login := fmt.Sprintf("kafka: {brokers: [%q], sasl: {mechanism: plain, user: watershed, password: %q}}", broker, "file:"+secret)
	n.Config = n.config()
	text, err := os.ReadFile(n.Config)
	noError(n.t, err)
	noError(n.t, os.WriteFile(n.Config, regexp.MustCompile(`(?m)^kafka:.*$`).ReplaceAllLiteral(text, []byte(login)), 0o600))
}

func TestAJobIsRejectedUntilItsNodesMayKeepWhatItSkips(t *testing.T) {
	if !kafka.Asked() {
		t.Skipf("ACLs need %s=1", kafka.FlagEnv)
	}
	if ok, reason := kafka.Available(); !ok {
		leftout.Skip(t, "Kafka's ACLs", reason)
	}
	binary(t)
	b, err := kafka.Start(t.Context(), kafka.Options{DataDir: t.TempDir(), Users: map[string]string{"watershed": "secret"}})
	noError(t, err)
	t.Cleanup(b.Kill)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	noError(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	allow := func(what *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		t.Helper()
		made, err := admin.CreateACLs(t.Context(), what.ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:watershed").AllowHosts().Operations(operations...))
		noError(t, err)
		for _, acl := range made {
			noError(t, acl.Err)
		}
	}
	createTopic(t, client, "rides", 1)
	noError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "rides", Value: []byte("no JSON")}).FirstErr())
	allow(kadm.NewACLs().Topics("rides", "watershed-c").TransactionalIDs("watershed-").Groups("watershed-"), kadm.OpAll)

	n := newNode(t, b.LoginAddr())
	n.logIn(b.LoginAddr(), "secret")
	n.start()
	file := filepath.Join(t.TempDir(), "cities.sql")
	noError(t, os.WriteFile(file, []byte(`CREATE SOURCE rides (city TEXT) WITH (format = 'json');
CREATE MATERIALIZED VIEW cities AS SELECT city, count(*) AS rides FROM rides GROUP BY city;`), 0o600))
	apply := func() result { return watershed(t, nil, "job", "apply", file, "--endpoint", n.GRPC) }

	apply().refused(t, 1, sinks.RejectedTopic, "let the nodes create it")
	createTopic(t, client, sinks.RejectedTopic, 1)
	allow(kadm.NewACLs().Topics(sinks.RejectedTopic), kadm.OpRead, kadm.OpDescribeConfigs)
	apply().refused(t, 1, sinks.RejectedTopic, "write to it")

	allow(kadm.NewACLs().Topics(sinks.RejectedTopic), kadm.OpWrite)
	await(t, settleWithin, "the job to be accepted", func() (bool, string) {
		r := apply()
		return r.status == 0, string(r.stderr)
	})
	consumer, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumeTopics(sinks.RejectedTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	noError(t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
	defer cancel()
	if kept := consumer.PollFetches(ctx).Records(); len(kept) != 1 || string(kept[0].Value) != "no JSON" {
		t.Errorf("%s has %v, want the invalid record", sinks.RejectedTopic, kept)
	}
}
