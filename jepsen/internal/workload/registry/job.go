package registry

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// header begins each file, so that a job tells its version.
	header     = "# version %d\n"
	maxVersion = 3
	// widened is the parallelism after a rescale. It is a multiple of the first, so the state is copied.
	widened = 2
	// historyRecords is how many records a new job gets.
	historyRecords = 5
	// rescaleFormat is the shard format that brings rescales, and changes that need no history.
	rescaleFormat = 18
)

// file returns a version of a job. Each has one aggregate less than the one before, so it can begin with a copy of its state.
func (i *item) file(version, format int) []byte {
	aggregates := "n: count()"
	for dropped := version; dropped < maxVersion; dropped++ {
		aggregates += fmt.Sprintf(", c%d: sum(time + %[1]d)", dropped)
	}
	file := fmt.Appendf(nil, header+"name: %s\nwindow: {global: true}\nsources:\n"+
		"  - {topic: %s, format: json, time: {field: time, unit: ms}, key: [job], aggregates: {%s}}\n", version, i.name, i.topic.Name, aggregates)
	if format >= rescaleFormat {
		file = append(file, "parallelism: 1\n"...)
	}
	return file
}

// record returns one that a job counts under its own name. Its topic also has those of earlier jobs.
func (i *item) record() []byte {
	return fmt.Appendf(nil, `{"job":%q,"time":%d}`, i.name, time.Now().UnixMilli())
}

// records returns a job's own.
func (i *item) records() []stream.Record {
	own := fmt.Appendf(nil, `{"job":%q,`, i.name)
	return lists.Filter(i.topic.Records(), func(r stream.Record) bool { return bytes.HasPrefix(r.Value, own) })
}

// counts returns an error unless a job's count of its own records is the wanted one.
func (i *item) counts(ctx context.Context, c *client.Client, want int) error {
	a, err := stream.Scan(ctx, c, &watershedv1.Selection{Job: i.name})
	if err != nil {
		return err
	}
	got := 0
	for _, r := range a.Rows {
		if r.GetKey()[0].GetText() == i.name {
			got += int(r.GetValues()[0].GetInt())
		}
	}
	if got != want {
		return fmt.Errorf("%s counts %d of %d records", i.name, got, want)
	}
	return nil
}

// trim deletes a job's records once it has read them, so that only its state has them. It reports whether it has.
// The last record stays, since the embedded broker begins an empty partition at offset 0 when it restarts.
func (o *operator) trim(ctx context.Context, i *item) bool {
	ctx, cancel := context.WithTimeout(ctx, glance)
	defer cancel()
	records := i.records()
	if len(records) < historyRecords || i.existence.Last().Begin < o.stage.QuorumCatalogSince() {
		return false
	}
	last, holders := records[len(records)-1], []tables.Caller{o.Caller}
	if slices.ContainsFunc(o.stage.Schedule.Steps, destroysDisks) {
		holders = o.all
	}
	return lists.All(holders, func(c tables.Caller) bool { return i.hasRead(ctx, c.Client, last) }) &&
		i.topic.Trim(ctx, o.Place, 0, last.Offset) == nil
}

// hasRead reports whether all shards of a region have got a job past a record.
func (i *item) hasRead(ctx context.Context, c *client.Client, r stream.Record) bool {
	shown, err := c.ShowJobBriefly(ctx, i.name)
	return err == nil && slices.ContainsFunc(shown.GetJob().GetSources(), func(s *watershedv1.JobSource) bool {
		return s.GetPoint().GetRegion() == r.Region && s.GetPoint().GetOffset() > r.Offset
	})
}

// destroysDisks reports whether a step may cost a region its only copy of a state.
func destroysDisks(s schedule.Step) bool { return s.Fault == "old-disks" || s.Fault == "restore" }
