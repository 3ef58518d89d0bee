package mirror

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// TestStandsByWhileAnyPartitionGrows: the mirror that writes may have stopped the first partition and continue with the
// others. If the standby took it for dead, the two would fence each other forever.
func TestStandsByWhileAnyPartitionGrows(t *testing.T) {
	b := newRegion(t, "eu-west")
	b.topic(t, Topic("us-east", "rides"), 2)
	writer, err := kafka.NewProducer(b.Client, kafka.ProducerConfig{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	m := New(Config{From: NewCluster("us-east"), To: b.Region, Heartbeat: 20 * time.Millisecond, Logger: hclog.NewNullLogger()})
	m.to = InKafka(b.Client)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	over := make(chan struct{})
	go func() {
		defer close(over)
		newCopier(m, "rides").standBy(ctx)
	}()
	for end := time.Now().Add(500 * time.Millisecond); time.Now().Before(end); {
		if err := writer.Produce(t.Context(), []log.Message{{Topic: Topic("us-east", "rides"), Partition: 1}}); err != nil {
			t.Fatal(err)
		}
		select {
		case <-over:
			t.Fatal("the mirror that writes was taken for dead")
		default:
		}
	}
	select {
	case <-over:
	case <-time.After(time.Minute):
		t.Error("a copy that does not grow any more is not taken over")
	}
}
