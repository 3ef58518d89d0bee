package kafka

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
)

func TestAKilledBrokerRestartsWithItsAddressAndRecords(t *testing.T) {
	if !Asked() {
		t.Skipf("real brokers are not asked for: set %s=1", FlagEnv)
	}
	if ok, reason := Available(); !ok {
		leftout.Skip(t, "real Kafka", reason)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	b, err := Start(ctx, Options{DataDir: t.TempDir(), Properties: map[string]string{"log.cleaner.enable": "false"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { b.Kill() }()
	addr := b.Addr()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		"rides": {0: kgo.NewOffset().At(0)}}))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, 1, 1, nil, "rides"); err != nil {
		t.Fatal(err)
	}
	write := func(n int, end kgo.TransactionEndTry) {
		t.Helper()
		writer, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID("writer"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(writer.Close)
		record := &kgo.Record{Topic: "rides", Value: fmt.Append(nil, n)}
		if err := errors.Join(writer.BeginTransaction(), writer.ProduceSync(ctx, record).FirstErr(), writer.EndTransaction(ctx, end)); err != nil {
			t.Fatalf("%v\n%s", err, b.Output())
		}
	}
	read := func(from, until int) {
		t.Helper()
		for n := from; n < until; {
			for _, rec := range cl.PollFetches(ctx).Records() {
				if string(rec.Value) != fmt.Sprint(n) {
					t.Fatalf("%q stands at %d", rec.Value, n)
				}
				n++
			}
			if ctx.Err() != nil {
				t.Fatalf("only %d records are there", n)
			}
		}
	}
	write(0, kgo.TryCommit)
	read(0, 1)                             // its marker is written now
	if err := b.Restart(ctx); err != nil { // kills it first
		t.Fatal(err)
	}
	write(-1, kgo.TryAbort)
	write(1, kgo.TryCommit)
	b.Stop()
	if err := b.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	write(2, kgo.TryCommit)
	if b.Addr() != addr {
		t.Errorf("listens on %s, was %s", b.Addr(), addr)
	}
	read(1, 3)
}
