package player

import (
	"context"
	"math"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// change replays the job of the events and switches to the replay, or undoes the last switch. It retries until the step's time is
// over: a replay has to catch up, and every region has to answer.
func (p *Player) change(ctx context.Context, s drill.Step) (note string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()
	events := p.load.stream
	retry := func(what string, call func(*client.Client) error) error {
		return workload.Await(ctx, what, func() (bool, error) {
			c, err := p.any()
			if err == nil {
				err = call(c)
			}
			return err == nil, err
		})
	}
	in, earliest := &watershedv1.SwitchRequest{Name: events.name, Undo: s.Target == drill.Undo}, new(int64(math.MinInt64))
	if s.Target == drill.AtEarliest {
		in.AfterMs = earliest
	}
	if !in.Undo {
		events.replays++
		if err := retry("replay the job", func(c *client.Client) error {
			out, err := c.ReplayJob(ctx, &watershedv1.ReplayRequest{FileName: p.drill.Name, File: events.file(), FromMs: earliest})
			in.To = out.GetGeneration()
			return err
		}); err != nil {
			return "", err
		}
	}
	var out *watershedv1.SwitchResponse
	if err := retry("switch the job", func(c *client.Client) (err error) {
		out, err = c.SwitchJob(ctx, in)
		return err
	}); err != nil {
		return "", err
	}
	if out.GetAfterMs() == math.MinInt64 {
		return "all windows", nil
	}
	return "windows after " + time.UnixMilli(out.GetAfterMs()).UTC().Format(time.RFC3339), nil
}
