package mirror

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/log"
)

// haltedAfter is how long a copy may have no news of its origin. A mirror writes some at each heartbeat.
const haltedAfter = time.Minute

// Try returns why the copy of a topic with so many partitions would not do to continue them. found is false if there is none.
func (c Copies) Try(ctx context.Context, topic string, partitions int32, now time.Time) (found bool, err error) {
	reaches, err := c.reaches(ctx, topic)
	if err != nil || len(reaches) == 0 {
		return false, err
	}
	for i := range partitions {
		r, ok := reaches[i]
		if !ok {
			return true, fmt.Errorf("this region has %w of partition %d yet: see the log output of `watershed mirror`", ErrNoCopy, i)
		}
		if age := now.Sub(time.UnixMilli(r.Heard)); age > haltedAfter {
			return true, fmt.Errorf("the mirror has reported no progress for partition %d for %v: start `watershed mirror`, or see its log output", i, age.Round(time.Second))
		}
	}
	return true, nil
}

// Span returns the offsets of the origin that the copy of a partition holds, of the first topic of its name. It fails with ErrNoCopy
// if there are none.
func (c Copies) Span(ctx context.Context, p log.Partition) (log.Span, error) {
	r, start, err := c.begin(ctx, p)
	if err == nil && r.Life > 0 {
		err = fmt.Errorf("%w of %s/%s: the source topic was deleted and recreated, and the mirror now copies the new topic. A job that has read the old topic can't continue from this copy: see \"A partition is stopped\" in the runbook", ErrNoCopy, c.region, p)
	}
	return log.Span{Start: start, End: r.Offset}, err
}
