package parts

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/region"
)

const (
	// cursorsEvery is the interval between checks of whether cursors are kept separately.
	cursorsEvery = 5 * time.Second
	// cursorsRefused is the pause after the cluster has refused.
	cursorsRefused = time.Minute
)

// keepCursorsApart moves the cursors of sinks to their own topic, as soon as the cluster allows that.
func (n *Node) keepCursorsApart(ctx context.Context, _ *region.Env) error {
	n.kafka.keepCursorsApart(ctx)
	return nil
}

func (k *cluster) keepCursorsApart(ctx context.Context) {
	ok := k.await(ctx)
	client, err := k.asKafka()
	if err != nil { // Pulsar has no cursors, and a part must not end before its node
		<-ctx.Done()
		return
	}
	for told := false; ok; {
		pause := cursorsEvery
		if err := client.UseCursorTopic(ctx); err != nil && ctx.Err() == nil {
			if !told {
				k.logger.Warn("cursors stay beside the rows, so lag tools show sinks as lagging", "topic", kafka.CursorTopic, "error", err)
			}
			told, pause = true, cursorsRefused
		}
		ok = clock.Sleep(ctx, pause)
	}
}
