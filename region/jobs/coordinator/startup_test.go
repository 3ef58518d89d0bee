package coordinator

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Committed knows three groups.
func (l stampedLogs) Committed(_ context.Context, group string) (map[log.Partition]int64, error) {
	offset, ok := map[string]int64{"known": 120, "ahead": 205, "stale": 900}[group]
	if !ok {
		return nil, nil
	}
	return map[log.Partition]int64{{Topic: "events"}: offset}, nil
}

// Ends shows an open transaction.
func (l stampedLogs) Ends(context.Context, ...log.Partition) (map[log.Partition]log.End, error) {
	return map[log.Partition]log.End{{Topic: "events"}: {Committed: 200, Written: 210}}, nil
}

func TestAStartupIsAnOffsetThatReplaysKeep(t *testing.T) {
	const hour = 3600_000
	for name, c := range map[string]struct {
		startup       string
		zero, applied int64 // from now: the timestamp of offset 0, and when the job was applied
		want          int64
	}{
		"old records":                     {"{offset: latest}", -hour, 0, 200},
		"records stamped in the future":   {"{offset: latest}", hour, 0, 200},
		"records since the apply":         {"{offset: latest}", -200_000, -2000, 198},
		"a region that hears of it later": {"{offset: latest}", -hour, -hour + 150_000, 150},
		"a group":                         {"{offset: latest, group: known}", -hour, 0, 120},
		"a group in an open transaction":  {"{group: ahead}", -hour, 0, 200},
		"a group beyond the log":          {"{group: stale}", -hour, 0, 100},
		"a group without offsets":         {"{group: other}", -hour, 0, 100},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStamped(t)
			now := time.Now().UnixMilli()
			f.c.o.Logs = stampedLogs{f.logs, now + c.zero}
			file := []string{"max_future: none", "startup: " + c.startup}
			first := f.begin(catalog.Generation{Start: crdt.MinTime, Applied: now + c.applied}, file...)
			f.run()
			f.await("a source", func() bool { return f.sources(first) == 1 })
			f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
			f.await("a new partition", func() bool { return f.sources(first) == 2 })
			replay := f.begin(catalog.Generation{Start: crdt.MinTime, Applied: now}, file...)
			f.await("the replay's sources", func() bool { return f.sources(replay) == 2 })

			for _, id := range []crdt.GenerationID{first, replay} {
				got := lists.Map(f.c.catalog().Decided(id), func(d catalog.Decided) int64 { return d.Point.Offset })
				if want := []int64{c.want, 101}; !slices.Equal(got, want) {
					t.Errorf("generation %v begins at %v, want %v", id, got, want)
				}
			}
		})
	}
}
