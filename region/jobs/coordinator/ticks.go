package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// tickEvery is how often a region writes its time.
	tickEvery = time.Second
	// boundEvery is how often it checks that old ticks are deleted.
	boundEvery = time.Hour
	// maxClockOffset is how far a region's latest tick may be from this node's time without a warning.
	maxClockOffset = 30 * time.Second
)

// Ticker is what Logs offer that can take the region's time.
type Ticker interface {
	// WriteTicks writes records to plan.ClockTopic, and creates that if it is missing.
	WriteTicks(ctx context.Context, ticks []log.Message) error
	// BoundTicks gives that topic a retention, if it keeps its records for ever.
	BoundTicks(ctx context.Context) error
}

// ErrForeignClock is the error of a Ticker whose topic belongs to somebody else.
var ErrForeignClock = errors.New("topic " + plan.ClockTopic + " has another application's records")

// checkClockOutput rejects a job that writes to plan.ClockTopic, unless it has done so since before the name was reserved.
func checkClockOutput(j *plan.Plan, running []*shard.Generation) error {
	didBefore := func(g *shard.Generation) bool {
		return g.Plan.Name == j.Name && slices.Contains(g.Plan.Topics(), plan.ClockTopic)
	}
	for _, o := range j.Outputs {
		if o.Topic == plan.ClockTopic && !slices.ContainsFunc(running, didBefore) {
			return fmt.Errorf("%s: topic %s is reserved for now(): choose another topic", o.Name(), o.Topic)
		}
	}
	return nil
}

// ticker is what a coordinator remembers of its ticks.
type ticker struct {
	mu      sync.Mutex      // held during a write, so that ticks are in the order of their times
	deleted []crdt.RegionID // the removed regions whose rows it has deleted
	in      uint32          // the incarnation of the topic in which it has done so
}

// tickLoop writes the region's time for as long as a job reads it, until ctx ends.
func (c *Coordinator) tickLoop(ctx context.Context) {
	var bounded time.Time
	for range clock.Rounds(ctx, tickEvery) {
		var err error
		if state := c.o.Shards.State(0); slices.ContainsFunc(state.Generations(), needsTicks) {
			err = c.tick(ctx)
			if err == nil && time.Since(bounded) > boundEvery {
				bounded = time.Now()
				c.boundTicks(ctx)
			}
		}
		c.warnings.mu.Lock()
		c.warnings.tickError = err
		c.warnings.mu.Unlock()
	}
}

// boundTicks keeps the topic from growing for ever.
func (c *Coordinator) boundTicks(ctx context.Context) {
	logs, ok := c.o.Logs.(Ticker)
	if !ok || c.readOnlyLog() != "" || c.o.Shards.State(0).ReadsTicksAsData() {
		return
	}
	asking, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	if err := logs.BoundTicks(asking); err != nil && ctx.Err() == nil {
		c.o.Logger.Warn("the topic of now() may grow for ever: set its retention.ms to a week, or grant the nodes AlterConfigs on it",
			"topic", plan.ClockTopic, "error", err)
	}
}

// tickForNewJobs writes a tick before a job's first points are decided. Until then the topic may be missing, or end with an old time.
func (c *Coordinator) tickForNewJobs(ctx context.Context, reg *catalog.Catalog) {
	c.warnings.mu.Lock()
	failing := c.warnings.tickError != nil // tickLoop tries again, and holds up no other job
	c.warnings.mu.Unlock()
	isNew := func(g *shard.Generation) bool { return needsTicks(g) && !reg.HasDecided(g.ID) }
	if !failing && slices.ContainsFunc(c.o.Shards.State(0).Generations(), isNew) {
		_ = c.tick(ctx)
	}
}

func needsTicks(g *shard.Generation) bool { return g.Plan.ReadsClock() && !g.Dormant() }

// tick writes the region's time. It also deletes the rows of removed regions, whose last ticks may lie in the future.
func (c *Coordinator) tick(ctx context.Context) error {
	logs, ok := c.o.Logs.(Ticker)
	if !ok || c.readOnlyLog() != "" {
		return nil
	}
	c.ticker.mu.Lock()
	defer c.ticker.mu.Unlock()
	state := c.o.Shards.State(0)
	if in := state.Catalog().Current(crdt.Source{Region: c.o.Region, Topic: plan.ClockTopic}); in != c.ticker.in { // jobs may have skipped the deletes
		c.ticker.in, c.ticker.deleted = in, nil
	}
	deleted := slices.Clone(c.ticker.deleted)
	var ticks []log.Message
	for _, g := range state.Generations() {
		for _, origin := range g.Origins() {
			if state.Regions().Removed(origin) && !slices.Contains(deleted, origin) {
				ticks = append(ticks, log.Message{Topic: plan.ClockTopic, Key: []byte(origin)})
				deleted = append(deleted, origin)
			}
		}
	}
	ticks = append(ticks, log.Message{Topic: plan.ClockTopic, Key: []byte(c.o.Region), Value: plan.Tick(time.Now().UnixMilli())})
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	switch err := logs.WriteTicks(ctx, ticks); {
	case errors.Is(err, ErrForeignClock):
		return fmt.Errorf("region %s can't write its time for now() (%w): move them to another topic, and delete them from this one", c.o.Region, err)
	case err != nil:
		return fmt.Errorf("region %s can't write its time for now() (%w): grant its nodes Create, Write, Read, Describe and DescribeConfigs on topic %s",
			c.o.Region, err, plan.ClockTopic)
	}
	c.ticker.deleted = deleted
	return nil
}

// readOnlyLog returns the name of the region's log if it takes no records, and otherwise "".
func (c *Coordinator) readOnlyLog() string {
	if logs, ok := c.o.Logs.(ReadOnly); ok {
		return logs.ReadOnly()
	}
	return ""
}

// firstTicks returns where a generation begins to read the clock: at the first tick since it was applied, which a restored region finds
// again. That is never after the latest one, since a replay without a tick would have no rows.
func (c *Coordinator) firstTicks(ctx context.Context, applied int64, spans map[log.Partition]log.Span) (map[log.Partition]int64, error) {
	first := log.Partition{Topic: plan.ClockTopic}
	if spans[first].End == 0 && c.readOnlyLog() == "" {
		return nil, errors.New("the region has not written its time yet")
	}
	found, err := c.seek(ctx, plan.ClockTopic, applied)
	return map[log.Partition]int64{first: min(found[first], spans[first].End-1)}, err
}

// clockWarnings tells of ticks that can't be written, and of the regions whose time differs from this node's.
func (c *Coordinator) clockWarnings(g *shard.Generation) (warnings []string) {
	state := c.o.Shards.State(0)
	if !g.Plan.ReadsClock() || state.Paused(g) {
		return nil
	}
	c.warnings.mu.Lock()
	if err := c.warnings.tickError; err != nil {
		warnings = append(warnings, err.Error())
	}
	c.warnings.mu.Unlock()
	for region, tick := range g.Clocks(slices.DeleteFunc(slices.Clone(g.Origins()), state.Regions().Removed)) {
		if warning := offsetWarning(region, c.o.Region, tick, time.Now()); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// offsetWarning returns what is wrong with a region's latest tick, or "". It is a pure function.
func offsetWarning(region, self crdt.RegionID, tick int64, now time.Time) string {
	if tick == crdt.MinTime {
		return ""
	}
	offset := time.UnixMilli(tick).Sub(now)
	about := offset.Abs().Round(time.Minute) // the same text is logged only once a minute
	switch {
	case offset > maxClockOffset:
		return fmt.Sprintf("the clock of %s is about %v ahead of that of %s, and now() follows it: correct the clock that is wrong, and the rows will follow",
			region, about, self)
	case offset < -maxClockOffset:
		return fmt.Sprintf("the latest time from %s is about %v behind the clock of %s, so old events stay stored: correct the clock that is wrong, "+
			"or check that %[1]s is up and reads topic %[4]s", region, about, self, plan.ClockTopic)
	}
	return ""
}
