package parts

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log/kafka"
)

// Cursors move when the format that has them apart is in force, not before: until then an older build may write on.
func TestCursorsMoveWithTheFormat(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	k := &cluster{logger: hclog.NewNullLogger(), up: make(chan struct{}), config: kafka.Config{Brokers: broker.ListenAddrs()}}
	defer k.close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := k.connect(ctx); err != nil {
		t.Fatal(err)
	}
	var inForce atomic.Uint32
	inForce.Store(format.CursorTopic - 1)
	looked := make(chan struct{})
	go k.keepCursorsApart(ctx, func() uint32 {
		select {
		case looked <- struct{}{}:
		case <-ctx.Done():
		}
		return inForce.Load()
	}, time.Millisecond)
	there := func() bool {
		t.Helper()
		names, err := k.Names(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return slices.Contains(names, kafka.CursorTopic)
	}
	for range 3 {
		<-looked
	}
	if there() {
		t.Error("cursors lie apart before the format is in force")
	}
	inForce.Store(format.CursorTopic)
	for !there() {
		<-looked
	}
}
