package bounded

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
)

// errNoTime is the error of a job with now() and no value for it. The machine's clock would give other rows each time.
var errNoTime = fmt.Errorf("%w: the job uses now(): give its value with --now, such as 2026-03-01T12:00:00Z", ErrInputs)

// now returns the value of now() in ms, or log.NoTimestamp.
func (c *Config) now() int64 {
	if c.Now.IsZero() {
		return c.RecordTime
	}
	return c.Now.UnixMilli()
}

// readClock gives each source that is the clock one tick.
func (r *Run) readClock() error {
	for i := range r.sources {
		if !r.sources[i].Clock {
			continue
		}
		source := crdt.Source{Input: uint16(i), Region: DefaultRegion, Topic: plan.ClockTopic}
		feed := batcher.New(r.cfg.Job, crdt.GenerationID{}, source.Region, 1)
		if _, err := feed.Add(source, input.DeclaredLayout(&r.sources[i]), []crdt.Point{crdt.FirstPoint(source, 0)}); err != nil {
			return err
		}
		tick := log.Record{Key: []byte(source.Region), Value: plan.Tick(r.cfg.now()), Timestamp: r.cfg.now()}
		reader, err := feed.Reader(source)
		if err != nil {
			return err
		}
		if _, err := reader.Read(&tick); err != nil {
			return err
		}
		if err := r.shard.Apply(feed.Flush(0)); err != nil {
			return err
		}
	}
	return nil
}
