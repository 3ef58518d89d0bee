package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// pauseFor is how long an unreadable partition is left alone, before its topic is started again with it.
const pauseFor = time.Minute

// errPauseOver ends an attempt because a partition is due for another try.
var errPauseOver = errors.New("the mirror is retrying a partition that could not be read; no action is needed")

// pauses says why an attempt leaves partitions alone, and until when.
type pauses struct {
	err   error // why the last one is paused; nil while all partitions are read
	until time.Time
}

// pause leaves a partition alone if its cluster refuses to send it, or if its next records are damaged. The other partitions
// continue.
func (c *copier) pause(i int32, err error) {
	delete(c.encoders, i)
	c.failing[i] = true
	if c.paused.err == nil {
		c.paused.until = time.Now().Add(c.pauseFor)
	}
	c.paused.err = fmt.Errorf("partition %d: %w", i, err)
	c.logger.Warn("partition can't be mirrored now; the others continue", "partition", i, "error", err, "again in", c.pauseFor)
	c.m.updateStatus(c.partition(i), func(s *Status) { s.State, s.Err, s.Via = Retrying, err, "" })
}

// fail handles a partition that can't be opened. The first time it returns the error, which ends the attempt: most failures
// pass quickly. The second time in a row it pauses the partition.
func (c *copier) fail(ctx context.Context, i int32, err error) error {
	if !c.failing[i] || ctx.Err() != nil {
		c.failing[i] = true
		return err
	}
	c.pause(i, err)
	return nil
}

// pauseOver returns why an attempt ends so that paused partitions are retried, or nil if it continues.
func (c *copier) pauseOver() error {
	switch {
	case c.paused.err == nil:
		return nil
	case len(c.encoders) == 0:
		return c.paused.err
	case time.Now().Before(c.paused.until):
		return nil
	}
	return errPauseOver
}
