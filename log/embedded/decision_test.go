package embedded

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A transaction whose decision can't be kept is not committed. The decisions after it are kept again.
func TestATransactionIsNotCommittedUnlessItsDecisionIsStored(t *testing.T) {
	b, err := Start(Config{DataDir: t.TempDir(), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	file := b.decisions.file
	commit := func() error {
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		end := kmsg.NewPtrEndTxnRequest()
		end.TransactionalID, end.ProducerID, end.Commit = "writer", 7, true
		_, err = cl.SeedBrokers()[0].Request(ctx, end)
		return err
	}
	unwritable, err := os.Open(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	defer unwritable.Close()
	b.decisions.file = unwritable
	if commit() == nil {
		t.Error("a transaction is ended whose decision was not kept")
	}
	b.decisions.file = file
	if err := commit(); err != nil {
		t.Fatal(err)
	}
	if kept, err := os.ReadFile(file.Name()); err != nil || len(kept) == 0 {
		t.Errorf("of the next decision %q is kept, %v", kept, err)
	}
}
