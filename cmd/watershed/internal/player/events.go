package player

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// canaryJob counts the events of each writer, and their distinct numbers. An event may be as late as a log may be down. Its windows are
// short, since each is a chance to see that results go on.
const canaryJob = `name: %[1]s
sources:
  - topic: %[1]s
    format: json
    time: {field: ts, unit: ms}
    idle_after: 3s
    key: [writer]
    aggregates: {events: count(), numbers: distinct(number)}
window: {tumbling: %[2]dms}
allowed_lateness: 1d
emit: %[3]s
`

// stream is the canary job, with a topic of events and one of rows in every region.
type stream struct {
	name    string // of the job, and of the events' topic
	rows    string
	upserts string // the topic for the consumer group, or ""
	emit    []byte
	logs    workload.Logs
	copies  *copies
	applied bool
	replays int // so far

	stop      context.CancelFunc // ends the consumers
	consuming sync.WaitGroup
}

// file returns the job's current file. Its windows get another length each time, so a wrong boundary loses or doubles events.
func (s *stream) file() []byte {
	return fmt.Appendf(nil, canaryJob, s.name, []int{200, 500, 100}[s.replays%3], s.emit)
}

// openStream creates the topics and the job, and begins to consume its rows.
func (l *load) openStream(ctx context.Context) (err error) {
	p := l.player
	consuming, stop := context.WithCancel(ctx)
	s := &stream{name: l.prefix + "-events", rows: l.prefix + "-rows", logs: workload.Logs{}, copies: newCopies(), stop: stop}
	l.stream = s
	if p.drill.Has(drill.Consume) {
		s.upserts = l.prefix + "-upserts"
	}
	s.emit, err = s.emitOf(p.drill.Emit)
	if err != nil {
		return err
	}
	regions := p.target.Place.Data()
	for _, region := range regions {
		if err := s.createTopics(ctx, p.target, region); err != nil {
			return fmt.Errorf("create the drill's topics in the Kafka of %s: %w; the credentials in --config must be allowed to create, write and read the topics drill-*", region, err)
		}
	}
	c, err := p.any()
	if err != nil {
		return err
	}
	if _, err := c.ApplyJob(ctx, "the canary job", s.file()); err != nil {
		return fmt.Errorf("make a job: %w; %s", err, nodesNeed)
	}
	s.applied = true
	p.record(func(h *drill.History) { h.Follow(regions, p.drill.Emit["from"] != "owner") })
	for _, region := range regions {
		s.consuming.Go(func() { s.consume(consuming, p, region) })
	}
	return nil
}

const nodesNeed = "the nodes need Read, Write and DescribeConfigs on the topics drill-*"

// emitOf returns the canary's emit: that of the drill, with the stream's topics as its first sinks.
func (s *stream) emitOf(chosen map[string]any) ([]byte, error) {
	emit := map[string]any{}
	maps.Copy(emit, chosen)
	others, _ := emit["sinks"].([]any)
	sinks := []any{map[string]any{"kafka": map[string]any{"topic": s.rows, "form": "rows"}}}
	if s.upserts != "" {
		sinks = append(sinks, map[string]any{"kafka": map[string]any{"topic": s.upserts, "form": "upsert"}})
	}
	emit["sinks"] = append(sinks, others...)
	return json.Marshal(emit)
}

func (s *stream) topics() []string {
	if s.upserts == "" {
		return []string{s.name, s.rows}
	}
	return []string{s.name, s.rows, s.upserts}
}

func (s *stream) createTopics(ctx context.Context, t *Target, region string) error {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	log, err := workload.DialLog(ctx, t.kafka[region], hclog.NewNullLogger())
	if err != nil {
		return err
	}
	s.logs[region] = log
	for _, topic := range s.topics() {
		if _, err := log.Admin.CreateTopic(ctx, topic, 1, 0, nil); err != nil {
			return err
		}
	}
	return nil
}

// drop deletes the job, its topics, and the mirrors' copies. These go last, since a mirror creates the copy of a topic that exists.
func (s *stream) drop(ctx context.Context, c *client.Client) (err error) {
	s.stop()
	if s.applied {
		if _, err := c.DeleteJob(ctx, s.name); err != nil {
			return err
		}
	}
	for _, log := range s.logs {
		for _, topic := range s.topics() {
			err = cmp.Or(err, log.Admin.DeleteTopic(ctx, topic))
		}
	}
	for _, log := range s.logs {
		err = cmp.Or(err, s.dropCopies(ctx, log))
	}
	return err
}

// dropCopies deletes only those that are listed: without a mirror the login needs no right on their names.
func (s *stream) dropCopies(ctx context.Context, log workload.Log) error {
	names, err := log.Admin.Names(ctx)
	for _, name := range names {
		origin, isCopy := strings.CutSuffix(name, "."+s.name)
		if _, known := s.logs[origin]; isCopy && known {
			err = cmp.Or(err, log.Admin.DeleteTopic(ctx, name))
		}
	}
	return err
}

func (s *stream) close() {
	s.stop()
	s.consuming.Wait()
	s.logs.Close()
}

// closeWindows writes an event of no writer in every region, so that time passes after the load has ended.
func (s *stream) closeWindows(ctx context.Context) error {
	for region := range s.logs {
		if err := s.writer(region, -1)(ctx, 0); err != nil {
			return fmt.Errorf("produce the drill's final events to Kafka in region %s: %w", region, err)
		}
	}
	return nil
}

// writer returns the function that writes a writer's events.
func (s *stream) writer(region string, writer int) func(context.Context, int) error {
	return func(ctx context.Context, n int) error {
		ctx, cancel := context.WithTimeout(ctx, writeWithin)
		defer cancel()
		now := time.Now().UnixMilli()
		err := s.logs[region].Produce(ctx, []log.Message{{
			Topic: s.name, Timestamp: now,
			Value: fmt.Appendf(nil, `{"ts":%d,"writer":"%d","number":%d}`, now, writer, n),
		}})
		if err != nil {
			return fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, err)
		}
		return nil
	}
}

// read returns the counts of a region, by writer.
func (s *stream) read(ctx context.Context, c *client.Client) (map[int]drill.Total, error) {
	out := map[int]drill.Total{}
	_, err := workload.Scan(ctx, c, &watershedv1.Selection{Job: s.name}, func(_ *watershedv1.Columns, row *watershedv1.Row) error {
		if len(row.GetKey()) != 1 || len(row.GetValues()) != 2 {
			return errors.New("internal error: a row of the drill's job has unexpected columns; expected one key column and two value columns")
		}
		writer, err := strconv.Atoi(row.GetKey()[0].GetText())
		if err != nil {
			return fmt.Errorf("parse the key of a result row of the drill's job: %w", err)
		}
		t := out[writer]
		t.All += int(row.GetValues()[0].GetInt())
		t.Distinct += int(row.GetValues()[1].GetInt())
		out[writer] = t
		return nil
	})
	return out, err
}
