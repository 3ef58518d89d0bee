package demo

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/clock"
)

// killAhead is how long before a window could close the region is killed, in milliseconds.
const killAhead = 200

// outage measures how long the surviving region's topic gets no new row after the other region is killed.
type outage struct {
	died  atomic.Pointer[time.Time]
	first atomic.Int64 // the time from then to the first new row; 0 before it
}

// untilWindowCloses returns the time to the next moment just before a window closes. A region that dies then holds rows up at once.
// At any other moment the wait for the window's end would hide what its death costs.
func untilWindowCloses(now time.Time) time.Duration {
	t := now.UnixMilli() - bound + killAhead
	return time.Duration(windowEnd(t)-t) * time.Millisecond
}

// step times the kill of a whole region: the drill's next step follows when it returns.
func (o *outage) step(ctx context.Context, s drill.Played, done bool) {
	switch {
	case done && s.Until == drill.Joined && o.died.Load() == nil:
		clock.Sleep(ctx, untilWindowCloses(time.Now()))
	case !done && s.Verb == drill.Kill && !s.Leader:
		o.died.Store(new(time.Now()))
	}
}

// watch reads a region's committed rows until one comes of a window that the dead region can't have closed, or ctx ends.
func (o *outage) watch(ctx context.Context, brokers []string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(sinkTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		for rec := range cl.PollFetches(ctx).RecordsAll() {
			died := o.died.Load()
			if died == nil {
				break
			}
			v, err := versionOf(rec)
			if err != nil {
				return err
			}
			if v.ID.End+bound > died.UnixMilli() {
				o.first.Store(int64(time.Since(*died)))
				return nil
			}
		}
	}
	return nil
}
