package player

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// eventsJob counts the events of each writer, and their distinct numbers. An event may be as late as a log may be down.
const eventsJob = `name: %[1]s
sources:
  - topic: %[1]s
    format: json
    time: {field: ts, unit: ms}
    idle_after: 3s
    key: [writer]
    aggregates: {events: count(), numbers: distinct(number)}
window: {tumbling: %[2]ds}
allowed_lateness: 1d
`

// stream is a topic in every region, and the job that reads it.
type stream struct {
	name    string
	logs    workload.Logs
	replays int // so far
}

// file returns the job's current file. Its windows get another length each time, so a wrong boundary loses or doubles events.
func (s *stream) file() []byte {
	return fmt.Appendf(nil, eventsJob, s.name, []int{10, 5, 2}[s.replays%3])
}

// openStream creates the topics and the job.
func (l *load) openStream(ctx context.Context) error {
	brokers := map[string][]string{}
	for _, region := range l.player.target.Place.Data() {
		brokers[region] = l.player.target.brokers[region]
	}
	logs, err := workload.DialLogs(ctx, brokers, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	s := &stream{name: l.prefix + "-events", logs: logs}
	if err := s.create(ctx, l.player); err != nil {
		logs.Close()
		return err
	}
	l.stream = s
	return nil
}

func (s *stream) create(ctx context.Context, p *Player) error {
	for region, log := range s.logs {
		if _, err := log.Admin.CreateTopic(ctx, s.name, 2, 0, nil); err != nil {
			return fmt.Errorf("region %s: %w", region, err)
		}
	}
	c, err := p.any()
	if err != nil {
		return err
	}
	if _, err := c.ApplyJob(ctx, p.drill.Name, s.file()); err != nil {
		return fmt.Errorf("make a job: %w", err)
	}
	return nil
}

// writer returns the function that writes a writer's events.
func (s *stream) writer(region string, writer int) func(context.Context, int) error {
	return func(ctx context.Context, n int) error {
		now := time.Now().UnixMilli()
		err := s.logs[region].Produce(ctx, []log.Message{{
			Topic: s.name, Partition: int32(writer % 2), Timestamp: now,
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
			return errors.New("a row of the drill's job has unexpected columns")
		}
		writer, err := strconv.Atoi(row.GetKey()[0].GetText())
		if err != nil {
			return fmt.Errorf("a row of the drill's job: %w", err)
		}
		t := out[writer]
		t.All += int(row.GetValues()[0].GetInt())
		t.Distinct += int(row.GetValues()[1].GetInt())
		out[writer] = t
		return nil
	})
	return out, err
}
