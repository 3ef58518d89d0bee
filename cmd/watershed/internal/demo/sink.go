package demo

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// sinkLog is the content of a result topic.
type sinkLog struct {
	records int
	highest versions.Highest
}

func newSinkLog() *sinkLog { return &sinkLog{highest: versions.Highest{}} }

func versionOf(rec *kgo.Record) (versions.Version, error) {
	header, _ := lists.Find(rec.Headers, func(h kgo.RecordHeader) bool { return h.Key == "epoch" })
	epoch, err := strconv.ParseUint(string(header.Value), 10, 64)
	if err != nil {
		return versions.Version{}, fmt.Errorf("parse the epoch header of sink row %s: %w", rec.Value, err)
	}
	return versions.Parse(rec.Value, "", epoch)
}

// take adds a record of the topic.
func (l *sinkLog) take(rec *kgo.Record) error {
	l.records++
	v, err := versionOf(rec)
	if err != nil {
		return err
	}
	l.highest.Add(v)
	return nil
}

// final returns the current rows.
func (l *sinkLog) final() rowSet {
	out := rowSet{}
	for _, v := range versions.Current(slices.Collect(maps.Values(l.highest)), false) {
		out[v.ID] = v.Text
	}
	return out
}

// readTopic passes every committed record of a topic, from the offsets in next up to the current ends, to take, and updates
// next.
func readTopic(ctx context.Context, brokers []string, topic string, next map[int32]int64, take func(*kgo.Record) error) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords()) // most partitions end with a transaction marker
	if err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	from, behind := map[int32]kgo.Offset{}, 0
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > next[o.Partition] {
			from[o.Partition] = kgo.NewOffset().At(next[o.Partition])
			behind++
		}
	})
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: from})
	for behind > 0 {
		fetched := cl.PollFetches(ctx)
		if err := fetched.Err0(); err != nil {
			return fmt.Errorf("read %s: %w", topic, err)
		}
		for rec := range fetched.RecordsAll() {
			end, _ := ends.Lookup(topic, rec.Partition)
			if rec.Offset >= end.Offset {
				continue
			}
			if !rec.Attrs.IsControl() {
				if err := take(rec); err != nil {
					return fmt.Errorf("read %s: %w", topic, err)
				}
			}
			if next[rec.Partition] = rec.Offset + 1; rec.Offset+1 == end.Offset {
				behind--
			}
		}
	}
	return nil
}

// awaitSink reads a region's result topic until the final rows are the wanted ones, or until that takes too long.
func awaitSink(ctx context.Context, brokers []string, want rowSet) (*sinkLog, difference, error) {
	ctx, cancel := context.WithTimeout(ctx, sinkWithin)
	defer cancel()
	l := newSinkLog()
	var d difference
	next := map[int32]int64{} // how far each partition was read
	err := workload.Await(ctx, "read the sink", func() (bool, error) {
		if err := readTopic(ctx, brokers, sinkTopic, next, l.take); err != nil {
			return false, err
		}
		d = compare(want, l.final())
		return d.none(), nil
	})
	if err != nil && l.records > 0 {
		err = nil // the returned difference has the reason
	}
	return l, d, err
}

// countSideOutput counts the records of a side output, each source and offset once.
func countSideOutput(ctx context.Context, brokers []string, topic string) (distinct int, err error) {
	from := map[string]struct{}{}
	err = readTopic(ctx, brokers, topic, map[int32]int64{}, func(rec *kgo.Record) error {
		var id bytes.Buffer
		for _, h := range rec.Headers {
			if h.Key == "source" || h.Key == "offset" {
				fmt.Fprintf(&id, "%s=%q ", h.Key, h.Value)
			}
		}
		from[id.String()] = struct{}{}
		return nil
	})
	return len(from), err
}
