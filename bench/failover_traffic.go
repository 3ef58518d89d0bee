package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The traffic is light, since seven nodes and two brokers share one machine.
const (
	cityCells       = 10 // each has events in every window, from both regions
	surgePartitions = 1
	driveEvery      = 100 * time.Millisecond
)

// surgeEvent returns an event that serves as a request and as a ping. Cell 0 has the geohash firstCell.
func surgeEvent(at time.Time, cell, driver int) []byte {
	return fmt.Appendf(nil, `{"ts":%d,"lat":%.2f,"lon":0,"fare":12.50,"driver_id":%d}`, at.UnixMilli(), float64(cell)/100, driver)
}

const firstCell = "s00000"

// drive writes events to both topics in the regions that live, until stop is called.
func (t *twoRegions) drive(ctx context.Context, topics string) (stop func()) {
	return clock.Beside(ctx, func(ctx context.Context) {
		var writing sync.WaitGroup
		for i, s := range t.sides {
			writing.Go(func() { s.drive(ctx, topics, i) })
		}
		writing.Wait()
	})
}

// drive writes an event for each cell and topic, again and again. The two regions have different drivers.
func (s *side) drive(ctx context.Context, topics string, number int) {
	for n := range clock.Rounds(ctx, driveEvery) {
		if s.dead.Load() {
			continue
		}
		var batch []*kgo.Record
		for cell := range cityCells {
			event := surgeEvent(time.Now(), cell, (2*n+number)%400)
			for _, topic := range []string{topics + "-requests", topics + "-pings"} {
				batch = append(batch, &kgo.Record{Topic: topic, Partition: int32(cell % surgePartitions), Value: event})
			}
		}
		s.producer.ProduceSync(ctx, batch...) // if it fails, so does the wait for rows
	}
}

// writePast writes a request for each of so many rows, in windows that have ended.
func (s *side) writePast(ctx context.Context, topics string, rows int) error {
	const cells = 1000
	first := time.Now().Add(-time.Duration(rows/cells+1) * failoverWindow)
	return produceTo(ctx, s.kafka, topics+"-requests", surgePartitions, 0, int64(rows), func(n int64) []byte {
		return surgeEvent(first.Add(time.Duration(n/cells)*failoverWindow), int(n%cells), 0)
	})
}

// writeAndRead writes a request, and returns when a read of its key has it.
func (s *side) writeAndRead(ctx context.Context, job string, from *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, probeSlack)
	defer cancel()
	r, err := s.producer.ProduceSync(ctx, &kgo.Record{Topic: job + "-requests", Value: surgeEvent(time.Now(), 0, 0)}).First()
	if err != nil {
		return err
	}
	in := liveKey(firstCell)
	in.Job = job
	in.Seen = []*watershedv1.SourcePoint{{Region: s.region, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset + 1}}
	out, err := from.Get(ctx, in)
	if err == nil && len(out.GetRows()) == 0 {
		err = errors.New("a read lacks the event that it has waited for")
	}
	return err
}
