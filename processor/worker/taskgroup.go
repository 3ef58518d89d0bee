package worker

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// taskGroup is a feeder's main tasks. They divide its sources as workers do: each feeds all shards with its own Advances.
type taskGroup struct {
	size  int
	ended chan struct{} // closed when the tasks are to flush what they have read, and end
	busy  atomic.Int64  // nanoseconds that they have spent on records since the last look
}

// part returns the sources of one of the task group's tasks.
func (c *taskGroup) part(all []Source, number int) (out []Source) {
	for i := number; i < len(all); i += c.size {
		out = append(out, all[i])
	}
	return out
}

// runTaskGroups runs one task group after the other until ctx ends. The next begins when all of the last have ended, so no two tasks compete for
// a source.
func (f *feeder) runTaskGroups(ctx context.Context) {
	for size := max(f.w.config.Tasks, 1); ctx.Err() == nil; {
		c := &taskGroup{size: size, ended: make(chan struct{})}
		var tasks sync.WaitGroup
		for number := range size {
			tasks.Go(func() {
				f.repeat(ctx, func() error {
					if clock.Closed(c.ended) {
						return errDone
					}
					t := newTask(f, -1)
					t.taskGroup, t.number = c, number
					return t.run(ctx)
				})
			})
		}
		size = f.awaitNextTaskGroup(ctx, c)
		close(c.ended)
		tasks.Wait()
	}
}

// awaitNextTaskGroup returns the size of the next task group: when the load needs another, or when a shard is to be fed again.
func (f *feeder) awaitNextTaskGroup(ctx context.Context, c *taskGroup) int {
	config := &f.w.config
	var looks <-chan time.Time
	if config.Tasks == 0 {
		ticker := time.NewTicker(tickInterval)
		defer ticker.Stop()
		looks = ticker.C
	}
	s, last, used := sizer{size: c.size, cores: config.cores}, time.Now(), config.processorTime()
	for {
		select {
		case <-ctx.Done():
			return c.size
		case <-f.rejoined:
			return c.size
		case <-looks:
		}
		now, usedNow := time.Now(), config.processorTime()
		passed := float64(now.Sub(last))
		f.mu.Lock()
		sources := len(f.mu.sources)
		f.mu.Unlock()
		if size := s.next(float64(c.busy.Swap(0))/passed, float64(usedNow-used)/passed, sources); size != c.size {
			f.logger.Info("the job's sources are divided anew", "tasks", size, "were", c.size)
			return size
		}
		last, used = now, usedNow
	}
}

// sizer decides how many tasks a feeder needs. Each sends its own Advances, so there are as few as keep up.
type sizer struct {
	size, cores int
	calm        int     // looks in a row that found the tasks with little to do
	peak        float64 // their greatest load in those
}

const (
	// A task group grows when its tasks spend busyShare of their time on records: most of the rest is the wait for the next poll. It
	// shrinks after calmLooks with under calmShare.
	busyShare, calmShare, calmLooks = 0.5, 0.125, 30
	// ownCore is how much of a core the process must get for each task. With less, other programs have the cores, and more tasks
	// would get no more.
	ownCore = 0.9
	// spareCore is how much of a core must be left for one more task.
	spareCore = 0.25
)

// next takes a look, and returns the size that the task group should have. busy is the cores that its tasks have spent on records since the last
// look, and used those that the whole process has.
func (s *sizer) next(busy, used float64, sources int) int {
	size := float64(s.size)
	s.calm, s.peak = s.calm+1, max(s.peak, busy)
	if busy >= calmShare*size {
		s.calm, s.peak = 0, 0
	} else if s.calm >= calmLooks {
		return max(int(math.Ceil(s.peak/(2*calmShare))), 1)
	}
	if busy < busyShare*size || used < ownCore*size {
		return s.size
	}
	return max(s.size, min(s.size+int(math.Ceil(float64(s.cores)-used-spareCore)), s.cores, sources))
}
