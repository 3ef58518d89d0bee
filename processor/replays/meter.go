package replays

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// A node measures a replay for less than a second, and the records of a backlog reach the shards about once a second. So one answer
// may well say that nothing moves, and the rate is taken from several.
const (
	leastSpan   = time.Second
	mostSamples = 30
	measureAsks = 5
)

// Show is the call that tells of a generation.
type Show func(ctx context.Context, name string) (*watershedv1.ShowJobResponse, error)

// Measure returns a generation with its Progress. If it is behind and reads, that takes a few seconds.
func Measure(ctx context.Context, show Show, name string) (j *watershedv1.Job, err error) {
	var m meter
	for range measureAsks {
		shown, err := show(ctx, name)
		if err != nil {
			return nil, err
		}
		if j = shown.GetJob(); j.GetProgress().GetRecordsLeft() == 0 || j.GetState() == "paused" || j.GetState() == "retired" {
			break
		}
		j.Progress = m.add(j.GetProgress(), time.Now())
	}
	return j, nil
}

// meter holds the latest answers about a replay.
type meter []sample

type sample struct {
	at         time.Time
	left, rate int64
}

// add takes an answer, and returns it with the rate and the time left that all of them give.
func (m *meter) add(p *watershedv1.Progress, now time.Time) *watershedv1.Progress {
	if p.GetRecordsLeft() == 0 {
		return p
	}
	*m = append((*m)[max(len(*m)+1-mostSamples, 0):], sample{now, p.GetRecordsLeft(), p.GetRate()})
	first := (*m)[0]
	span := now.Sub(first.at)
	if span < leastSpan {
		return p
	}
	out := proto.CloneOf(p)
	out.Rate, out.TimeLeftMs = 0, nil
	for _, s := range *m {
		out.Rate += s.rate
	}
	out.Rate /= int64(len(*m))
	if gain := first.left - p.GetRecordsLeft(); gain > 0 {
		out.Rate = max(out.Rate, gain*1000/span.Milliseconds()) // records also arrive between two answers
		out.TimeLeftMs = new(p.GetRecordsLeft() * span.Milliseconds() / gain)
	}
	return out
}
