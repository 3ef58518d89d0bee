package worker

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestATaskGroupGrowsOnlyWhereThatHelps(t *testing.T) {
	for name, c := range map[string]struct {
		size, cores, sources int
		busy, used           float64
		want                 int
	}{
		"a backlog":                     {1, 16, 32, 0.8, 1.5, 16},
		"a backlog on two cores":        {1, 2, 32, 0.8, 1.3, 2},
		"few partitions":                {1, 16, 4, 0.8, 1.5, 4},
		"a small load":                  {1, 16, 32, 0.1, 1.5, 1},
		"one of a hundred backlogs":     {1, 16, 32, 0.12, 12, 1},
		"other jobs have most cores":    {1, 16, 32, 0.8, 13, 4},
		"the node uses all cores":       {4, 16, 32, 3, 15.9, 4},
		"other programs have the cores": {1, 16, 32, 0.8, 0.6, 1},
	} {
		s := sizer{size: c.size, cores: c.cores}
		if got := s.next(c.busy, c.used, c.sources); got != c.want {
			t.Errorf("%s: %d tasks, want %d", name, got, c.want)
		}
	}
}

// Whatever it began with, a task group under a steady load comes to rest, and has one task if that load is small.
func TestATaskGroupSettles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const cores = 16
		s, load := sizer{size: rapid.IntRange(1, cores).Draw(t, "size"), cores: cores}, rapid.Float64Range(0, cores).Draw(t, "load")
		others, changes := rapid.Float64Range(0, cores).Draw(t, "others"), 0
		for range 10 * calmLooks {
			busy := min(load, float64(s.size))
			if size := s.next(busy, min(busy+others, cores), 64); size != s.size {
				s, changes = sizer{size: size, cores: cores}, changes+1
				if size < 1 || size > cores || changes > cores {
					t.Fatalf("%d tasks after %d changes", size, changes)
				}
			}
		}
		if load < 2*calmShare && s.size > 1 {
			t.Fatalf("%d tasks are left", s.size)
		}
	})
}

func TestEveryRecordCountsOnceWhileABusyJobGetsMoreTasks(t *testing.T) {
	t.Parallel()
	b, began := newBench(t, 3), time.Now()
	b.region.refuse = 0.3
	b.configure = func(c *Config) { c.cores, c.processorTime = 8, func() time.Duration { return 2 * time.Since(began) } }
	b.start()
	defer func() { b.stop() }()
	var rounds int64
	b.await("each source has its task", func() bool {
		tasks := b.worker.tasksOf(generation)
		if len(tasks) == 1 {
			tasks[0].taskGroup.busy.Add(int64(time.Hour))
			b.produce(20, event)
			rounds++
		}
		return len(tasks) == 2
	})
	b.produce(20, event)
	rounds++
	b.await("all points stand at the end", func() bool { return b.everywhereAt(10 * rounds) })
	b.await("all is counted", func() bool { return b.counted() == uint64(20*rounds) })
}
