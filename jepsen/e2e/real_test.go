package e2e

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/kafka"
)

// realKafkaOf starts a real broker for each region, or skips the test. flags name them to dev.
func realKafkaOf(ctx context.Context, t *testing.T, regions ...string) (brokers map[string]*kafka.Broker, flags []string) {
	t.Helper()
	switch {
	case os.Getenv("CI_SHORT") == "1":
		leftout.Skip(t, "real Kafka", "CI_SHORT=1")
	case !kafka.Asked():
		t.Skipf("real Kafka is left out: it is not asked for by %s=1", kafka.FlagEnv)
	}
	if ok, reason := kafka.Available(); !ok {
		leftout.Skip(t, "real Kafka", reason)
	}
	brokers = map[string]*kafka.Broker{}
	for _, region := range regions {
		b, err := kafka.Start(ctx, kafka.Options{DataDir: filepath.Join(t.TempDir(), region),
			Properties: map[string]string{"log.retention.ms": "-1"}}) // the events are old, and a broker looks half a minute after its start
		if err != nil {
			t.Fatal(err)
		}
		brokers[region] = b
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("the broker of %s said:\n%s", region, b.Output())
			}
			b.Kill()
		})
		flags = append(flags, "--kafka", region+"="+b.Addr())
	}
	return brokers, flags
}

// The two regions once more on two real brokers: a broker and the leader that emits are killed in the middle.
func TestTwoRegionsAgreeThroughKillsOnRealKafka(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	brokers, _ := realKafkaOf(ctx, t, east, west)
	binary(t)
	var loads []*caseLoad
	for _, l := range []struct{ name, prefix, extra string }{
		{"wiki-tumbling", "", sinkPart},
		{"rides-surge", "", ""},
		{"rides-poisoned-sessions", "sessions-", ""},
		{"rides-poisoned", "poisoned-", sidePart},
	} {
		if made := newCaseLoad(t, l.name, l.prefix, l.extra, east, west); made != nil {
			loads = append(loads, made)
		}
	}
	c, k := deal(t, loads, layout{nodes: 3, shards: 2, brokers: map[string]string{east: brokers[east].Addr(), west: brokers[west].Addr()}})
	const steps = 5
	k.beside(0, steps, nil)
	k.beside(1, steps, func() {
		if err := brokers[east].Restart(ctx); err != nil { // kills it first
			t.Fatal(err)
		}
	})
	k.peek("after the broker", east)
	first := k.leader(east, 0)
	k.beside(2, steps, func() { c.node(east, first).Kill() })
	k.peek("a leader killed", east)
	k.beside(3, steps, func() { c.node(east, first).start() })
	k.beside(4, steps, func() {
		if err := brokers[west].Restart(ctx); err != nil {
			t.Fatal(err)
		}
	})
	k.check()
	k.checkOutputs()
}
