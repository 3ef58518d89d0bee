package coordinator

import (
	"context"
	"testing"
	"time"

	"github.com/watershed-db/watershed/log"
)

// countingLogs is a log that can count its partitions.
type countingLogs struct{ *fakeLogs }

func (c countingLogs) Partitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	described, err := c.Describe(ctx, topics...)
	counts := map[string]int32{}
	for name, t := range described {
		counts[name] = t.Partitions
	}
	return counts, err
}

func TestANewPartitionDoesNotWaitForTheNextLook(t *testing.T) {
	f := newFixture(t)
	f.c.o.Look, f.c.o.Logs = time.Hour, countingLogs{f.logs}
	f.logs.set("events", log.Topic{Name: "events", Partitions: 2})
	id := f.apply("")
	f.run()
	f.await("the first sources", func() bool { return f.sources(id) == 2 })
	f.logs.set("events", log.Topic{Name: "events", Partitions: 3})
	f.await("the new one", func() bool { return f.sources(id) == 3 })
}
