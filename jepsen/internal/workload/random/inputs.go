package random

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// The inputs, by their names in SQL.
const (
	events = "events"
	others = "others"
	prices = "prices" // a table, in Debezium's envelope
	pulse  = "pulse"  // only probes read it
)

const (
	keys         = 5
	values       = 10
	ticksPerUnit = 4
	// endKey is that of the records which only move the watermark.
	endKey = "end"
	// endGap is how many units those lie after all others. That closes every window, and is less than a ttl.
	endGap = 8
)

// inputs writes the topics that jobs read.
type inputs struct {
	stage *stage.Stage
	pace
	topics map[string]*stream.Topic // those that some job reads
	random *rand.Rand
	lastID int
	origin time.Time // from which beats are numbered
}

func (p pace) topic(input string) string { return p.prefix + "-" + input }

func newInputs(ctx context.Context, s *stage.Stage, p pace, specs []*spec) (*inputs, error) {
	in := &inputs{stage: s, pace: p, topics: map[string]*stream.Topic{}, random: s.Random(p.prefix + " records")}
	in.lastID = stage.Remember(s, "the last id of "+p.prefix, func() int { return in.lastID })
	in.origin = stage.Remember(s, "the first beat of "+p.prefix, func() time.Time { return in.origin })
	if in.origin.IsZero() {
		in.origin = time.Now().Truncate(p.unit)
	}
	for _, name := range []string{events, others, prices, pulse} {
		partitions := 1
		if name == events {
			partitions = s.Schedule.Size.Partitions
		}
		if name != pulse && !slices.ContainsFunc(specs, func(s *spec) bool { return slices.Contains(s.inputs, name) }) {
			continue
		}
		topic, err := stream.NewTopic(ctx, s, p.topic(name), partitions)
		if err != nil {
			return nil, err
		}
		in.topics[name] = topic
		s.AddInput(topic.Name, topic)
	}
	return in, nil
}

// event has its time twice: Watershed's SQL reads ts as a timestamp, and a script computes it from millis.
func event(id int, key string, value int, at time.Time) []byte {
	return fmt.Appendf(nil, `{"id":%d,"k":%q,"v":%d,"ts":%d,"millis":%[4]d}`, id, key, value, at.UnixMilli())
}

// The topic of prices has the changes of two tables, of which one is truncated now and then.
const truncatedTable, keptTable = "prices", "beats"

// truncateFormat is the shard format from which a job follows a truncate.
const truncateFormat = 20

// change returns an insert, or without a row a truncate. Its time stands for its LSN.
func change(table string, row []byte, at time.Time) []byte {
	op := "c"
	if row == nil {
		op, row = "t", []byte("null")
	}
	return fmt.Appendf(nil, `{"op":%q,"ts_ms":%d,"source":{"table":%q,"lsn":%[2]d},"before":null,"after":%[4]s}`, op, at.UnixMilli(), table, row)
}

// truncates returns those that were written.
func (in *inputs) truncates() []stream.Record {
	return lists.Filter(in.topics[prices].Records(), func(r stream.Record) bool {
		var c struct{ Op string }
		return json.Unmarshal(r.Value, &c) == nil && c.Op == "t"
	})
}

func (in *inputs) write(input, region string, partition int, value []byte) {
	if topic := in.topics[input]; topic != nil {
		topic.Produce(region, partition, value, time.Time{})
	}
}

// produce writes records until ctx ends. Its ticks are multiples of their length, so a pulse comes just as its window ends.
func (in *inputs) produce(ctx context.Context) {
	tick := in.unit / ticksPerUnit
	for {
		now := time.Now().Truncate(tick).Add(tick)
		if !clock.Sleep(ctx, time.Until(now)) {
			return
		}
		regions := in.stage.Cluster.LogRegions()
		for _, r := range regions {
			in.writeEvents(r.Name, now)
		}
		if now.Equal(now.Truncate(in.unit)) {
			// A script orders a table's changes by Kafka's timestamps, which files lack. So each key stays in one partition.
			key := in.random.IntN(keys)
			row := event(0, fmt.Sprint("k", key), 1+in.random.IntN(values), now)
			if in.random.IntN(12) == 0 && in.stage.Formats[0] >= truncateFormat {
				row = nil
			}
			in.write(prices, regions[key%len(regions)].Name, 0, change(truncatedTable, row, now))
		}
	}
}

func (in *inputs) writeEvents(region string, now time.Time) {
	size := in.stage.Schedule.Size
	for range (size.Rate + in.random.IntN(ticksPerUnit)) / ticksPerUnit {
		in.write(events, region, in.random.IntN(size.Partitions), in.nextEvent(in.disordered(now)))
	}
	if in.random.IntN(2) == 0 {
		in.write(others, region, 0, in.nextEvent(in.disordered(now)))
	}
	if now.Equal(now.Truncate(in.unit)) {
		for key := range probeKeys {
			in.write(pulse, region, 0, event(0, fmt.Sprint("k", key), 1, now))
		}
		in.writeBeat(region, now)
	}
}

func (in *inputs) nextEvent(at time.Time) []byte {
	in.lastID++
	return event(in.lastID, fmt.Sprint("k", in.random.IntN(keys)), 1+in.random.IntN(values), at)
}

// disordered returns a time that is mostly within the watermark's delay of one unit, and sometimes far behind it.
func (in *inputs) disordered(now time.Time) time.Time {
	behind := in.unit
	if in.random.IntN(25) == 0 {
		behind *= 5
	}
	return now.Add(-time.Duration(in.random.Int64N(int64(behind))))
}

// end closes all windows, and waits until the whole logs are known.
func (in *inputs) end(ctx context.Context) (ok bool) {
	at := time.Now().Add(endGap * in.unit)
	for name, topic := range in.topics {
		last := event(0, endKey, 0, at)
		if name == prices {
			last = change(keptTable, last, at)
		}
		if !topic.EndWith(ctx, func(string, int) []byte { return last }, at) {
			return false
		}
	}
	return true
}

// files saves the partitions of an input that some regions have, and returns them as arguments of `watershed run`.
func (in *inputs) files(dir, input string, regions []string) (args []string, err error) {
	for _, log := range in.topics[input].Logs() {
		if !slices.Contains(regions, log.Region) {
			continue
		}
		var lines []byte
		for _, r := range log.Records {
			lines = append(append(lines, r.Value...), '\n')
		}
		name := filepath.Join(dir, fmt.Sprintf("%s-%s-%d.jsonl", log.Topic, log.Region, log.Number))
		if err := os.WriteFile(name, lines, 0o644); err != nil {
			return nil, err
		}
		args = append(args, "--input", fmt.Sprintf("%s/%s=%s", log.Region, log.Topic, name))
	}
	return args, nil
}
