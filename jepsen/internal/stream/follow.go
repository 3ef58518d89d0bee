package stream

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// followEvery is the pause between two events that Follow waits for, and followWithin bounds one operation.
	followEvery  = 500 * time.Millisecond
	followWithin = 10 * time.Second
)

// Timed returns the event in a record with a timestamp, and reports whether its time moves the watermark of Source.
func Timed(value []byte, logTime int64) (e Event, ok bool) {
	err := json.Unmarshal(value, &e)
	return e, err == nil && e.TS != 0 && e.TS <= logTime+MaxFuture.Milliseconds()
}

// Shown reports whether an output has an event yet.
type Shown func(context.Context) bool

// Follow records in a series how long some of a region's events take to show in an output, until ctx ends. await gets events
// that Source passes, and returns nil for one that need not show.
func (s *Stream) Follow(ctx context.Context, series, region string, await func(Record, Event) Shown) {
	for clock.Sleep(ctx, followEvery) {
		AwaitShown(ctx, s.stage, series, s.pick(region, await))
	}
}

// AwaitShown records in a series how long something takes to show. After a failure it waits on, so that an output that is only slow
// succeeds in the end.
func AwaitShown(ctx context.Context, s *stage.Stage, series string, shown Shown) {
	for outcome := journal.Unknown; outcome != journal.OK; {
		begin := s.Journal.Now()
		if poll(ctx, shown) {
			outcome = journal.OK
		} else if ctx.Err() != nil {
			return
		}
		s.Journal.Record(series, begin, outcome)
	}
}

// pick returns whether the first event from now on that await accepts has come, and has shown.
func (s *Stream) pick(region string, await func(Record, Event) Shown) Shown {
	var shown Shown
	next := len(s.Records())
	return func(ctx context.Context) bool {
		for records := s.Records(); shown == nil && next < len(records); next++ {
			r := records[next]
			if e, ok := Timed(r.Value, r.Time.UnixMilli()); ok && r.Region == region && e.K != Skipped {
				shown = await(r, e)
			}
		}
		return shown != nil && shown(ctx)
	}
}

func poll(ctx context.Context, shown Shown) bool {
	ctx, cancel := context.WithTimeout(ctx, followWithin)
	defer cancel()
	for clock.Sleep(ctx, tick) {
		if shown(ctx) {
			return true
		}
	}
	return false
}

// ReadBy returns whether all shards of a job have a record of the topic, in the region of a client.
func (t *Topic) ReadBy(c *client.Client, job string, r Record) Shown {
	return func(ctx context.Context) bool {
		a, err := Scan(ctx, c, &watershedv1.Selection{Job: job, ToMs: new(int64(1))}) // no rows, only points
		return err == nil && a.Reached(Offsets{t.source(r.Region, r.Partition): r.Offset + 1}) == nil
	}
}

// Holds returns whether the topic has a record that matches.
func (t *Topic) Holds(match func(Record) bool) Shown {
	next := 0
	return func(context.Context) bool {
		records := t.Records()
		if slices.ContainsFunc(records[next:], match) {
			return true
		}
		next = len(records)
		return false
	}
}
