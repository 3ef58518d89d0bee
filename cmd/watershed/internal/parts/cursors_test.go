package parts

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/kafka"
)

func TestCursorsGetATopicOfTheirOwn(t *testing.T) {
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
	go k.keepCursorsApart(ctx)
	for range clock.Rounds(ctx, 10*time.Millisecond) {
		if names, _ := k.Names(ctx); slices.Contains(names, kafka.CursorTopic) {
			return
		}
	}
	t.Error("the topic is not created")
}
