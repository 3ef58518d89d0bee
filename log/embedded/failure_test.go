package embedded

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func clientOf(t *testing.T, b *Broker, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addrs()...), kgo.DefaultProduceTopic("rows"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestOnlyTransactionsFailAndAFailedCommitIsNoDecision(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	b, err := Start(Config{DataDir: dir, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	plain := clientOf(t, b)
	if _, err := kadm.NewClient(plain).CreateTopic(ctx, 1, 1, nil, "rows"); err != nil {
		t.Fatal(err)
	}
	write := func(id string) (*kgo.Client, error) {
		c := clientOf(t, b, kgo.TransactionalID(id))
		return c, errors.Join(c.BeginTransaction(), c.ProduceSync(ctx, kgo.StringRecord("row")).FirstErr())
	}

	stop := b.Fail(kerr.InvalidRecord, kmsg.Produce)
	if err := plain.ProduceSync(ctx, kgo.StringRecord("event")).FirstErr(); err != nil {
		t.Errorf("without a transaction: %v", err)
	}
	if _, err := write("first"); !errors.Is(err, kerr.InvalidRecord) || stop() != 1 {
		t.Errorf("in a transaction: %v, and %d requests have failed", err, stop())
	}
	c, err := write("second")
	if err != nil {
		t.Fatalf("afterwards: %v", err)
	}

	defer b.Fail(kerr.InvalidRequest, kmsg.EndTxn)()
	if err := c.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("the commit: %v", err)
	}
	if decided, err := os.ReadFile(filepath.Join(dir, "decision.json")); err != nil || len(decided) > 0 {
		t.Errorf("a restart would commit %s (%v)", decided, err)
	}
}
