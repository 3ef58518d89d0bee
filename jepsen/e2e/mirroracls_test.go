package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/log"
	client "github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
)

// One real broker stands for both regions' clusters, since their topics have different names.
func TestTheRightsOnTheMirrorsPageAreEnough(t *testing.T) {
	if !kafka.Asked() {
		t.Skipf("ACLs need %s=1", kafka.FlagEnv)
	}
	if ok, reason := kafka.Available(); !ok {
		leftout.Skip(t, "Kafka's ACLs", reason)
	}
	t.Parallel()
	x := newTerminal(t, "operations/mirror.md")
	b, err := kafka.Start(t.Context(), kafka.Options{DataDir: t.TempDir(), Users: map[string]string{"mirror": "secret", "watershed": "secret"}})
	noError(t, err)
	t.Cleanup(b.Kill)
	admin, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	noError(t, err)
	defer admin.Close()
	createTopic(t, admin, "rides", 1)
	noError(t, admin.ProduceSync(t.Context(), &kgo.Record{Topic: "rides", Value: []byte("one")}).FirstErr())

	tools, err := filepath.Abs("../kafka/kafka.sh")
	noError(t, err)
	x.program("kafka-acls.sh", fmt.Sprintf(`exec bash %q tool AclCommand "$@"`, tools))
	x.run(fmt.Sprintf("export us=%s eu=%[1]s\n", b.Addr()))
	x.run(x.blocks("What Kafka must allow")...)

	password := filepath.Join(x.dir, "password")
	noError(t, os.WriteFile(password, []byte("secret"), 0o600))
	login := fmt.Sprintf("{brokers: [%q], sasl: {mechanism: plain, user: mirror, password: %q}}", b.LoginAddr(), "file:"+password)
	file := fmt.Sprintf("{deployment: rides, region: eu-west, kafka: %s, origins: [{region: us-east, kafka: %[1]s}], topics: [rides]}", login)
	noError(t, os.WriteFile(filepath.Join(x.dir, "mirror.yaml"), []byte(file), 0o600))
	x.beside("exec watershed mirror --config mirror.yaml")

	sasl := &client.SASL{Mechanism: "plain", User: "watershed", Password: log.Secret("file:" + password)}
	node, err := client.Dial(t.Context(), client.Config{Brokers: []string{b.LoginAddr()}, SASL: sasl}, hclog.NewNullLogger())
	noError(t, err)
	defer node.Close()
	await(t, settleWithin, "a node's login to read the copy", func() (bool, string) {
		reach, err := mirror.NewCopies(node, east).Reach(t.Context(), log.Partition{Topic: "rides"})
		return err == nil && reach.Next == 1, fmt.Sprint(reach, err)
	})
}
