package kafka_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// Clusters before Kafka 4, and those that were upgraded from them, have version 1 of the transaction protocol.
func TestTransactionsWorkWithProtocolOneOnARealBroker(t *testing.T) {
	b := realBroker(t, t.TempDir(), nil)
	c := newCluster(t, []string{b.Addr()})
	const safeDowngrade = 2
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "transaction.version", MaxVersionLevel: 1, UpgradeType: safeDowngrade}}
	resp, err := req.RequestWith(t.Context(), c.raw)
	check(t, "ask for a downgrade", err)
	check(t, "downgrade", kerr.ErrorForCode(resp.ErrorCode))
	for c.client.AddsImplicitly(t.Context()) { // the broker learns of it after the controller
	}
	logtest.RunTransactors(t, connect(c.addrs))
	for name, test := range map[string]func(*testing.T, *cluster){"records": testTransactorWritesAsTheLibrary, "library": testTransactorFencesTheLibrary} {
		t.Run(name, func(t *testing.T) { test(t, newCluster(t, c.addrs)) })
	}
}

// restartable is a broker that can be stopped and started on its data.
type restartable struct {
	addr        string
	dir         string
	stop, start func(t *testing.T)
}

func TestATruncatedLogIsDetectedOnTheEmbeddedBroker(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	dir := t.TempDir()
	config := embedded.Config{DataDir: dir, Ports: []int{port.For(t)}}
	b, err := embedded.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	testCutLog(t, restartable{addr: b.Addrs()[0], dir: dir,
		stop: func(*testing.T) { b.Close() },
		start: func(t *testing.T) {
			if b, err = embedded.Start(config); err != nil {
				t.Fatal(err)
			}
		}})
}

func TestATruncatedLogIsDetectedOnARealBroker(t *testing.T) {
	dir := t.TempDir()
	b := realBroker(t, dir, nil)
	testCutLog(t, restartable{addr: b.Addr(), dir: filepath.Join(dir, "data"),
		stop: func(*testing.T) { b.Stop() },
		start: func(t *testing.T) {
			if err := b.Restart(t.Context()); err != nil {
				t.Fatal(err)
			}
		}})
}

// testCutLog replaces a broker's data by an older copy while a reader runs, as if all in-sync replicas were lost.
func testCutLog(t *testing.T, broker restartable) {
	c := newCluster(t, []string{broker.addr})
	topic := c.topic(t, 1)
	c.produce(t, topic, "v", 10)
	broker.stop(t)
	older := t.TempDir()
	if err := os.CopyFS(older, os.DirFS(broker.dir)); err != nil {
		t.Fatal(err)
	}
	broker.start(t)
	c.produce(t, topic, "w", 10)
	pos := c.position(t, topic, 20, true)
	r := c.reader(t, kafka.ConsumerConfig{})
	if err := r.Assign(t.Context(), c.position(t, topic, 0, false))[0]; err != nil {
		t.Fatal(err)
	}
	logtest.Read(t, r, 20)
	shared := open(t, c.cached(t, kafka.CacheConfig{}), c.position(t, topic, 0, false))
	logtest.Read(t, shared, 20)

	broker.stop(t)
	if err := os.RemoveAll(broker.dir); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(broker.dir, os.DirFS(older)); err != nil {
		t.Fatal(err)
	}
	broker.start(t)
	logtest.WantStop(t, r, log.ErrDoubtful)
	logtest.WantStop(t, shared, log.ErrDoubtful)
	wantErr(t, r.Assign(t.Context(), pos)[0], log.ErrTruncated)

	// Even when new records reach the position again, the log does not fit.
	c.produce(t, topic, "x", 20)
	wantErr(t, r.Assign(t.Context(), pos)[0], log.ErrRewritten)
	before, err := c.client.At(t.Context(), pos.Partition, 9)
	if err != nil {
		t.Fatal(err)
	}
	pos.Offset, pos.Last = 10, before.Hash(new(crdt.Hasher))
	if err := r.Assign(t.Context(), pos)[0]; err != nil {
		t.Errorf("a position below the cut: %v", err)
	}
}
