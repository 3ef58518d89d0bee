package worker

import (
	"context"
	"math/rand/v2"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/pipe"
	"github.com/watershed-db/watershed/processor/sheet"
)

// lookAhead is how many records are read to find one that a pipe's function answers, when it fails on those before them.
const lookAhead = 10_000

func (p *pipeTask) newRetrier(canary *pipe.Canary) *pipe.Retrier {
	return &pipe.Retrier{Canary: canary, Ahead: p.ahead, Sleep: clock.Sleep,
		Call: func(ctx context.Context, records *sheet.Sheet) (*sheet.Answer, error) {
			p.f.w.metrics.retried.WithLabelValues(p.f.job.Name).Add(float64(records.Rows))
			return p.f.w.config.Functions.Call(ctx, p.f.job.Sources()[0].Process, records)
		}}
}

// ahead returns two records beyond an offset, if there are any: a random one, and the last that it reads. It has a reader of its own,
// since a poll's records last only until the next poll.
func (p *pipeTask) ahead(ctx context.Context, offset int64) (list []pipe.Lookahead) {
	maker, err := pipe.NewMaker(p.f.job, p.ID)
	if err != nil {
		return nil
	}
	r, err := p.f.log.Open(p.logger)
	if err != nil {
		return nil
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	if r.Assign(ctx, p.f.position(&p.Source, p.point()))[0] != nil {
		return nil
	}
	var some, last pipe.Lookahead
	for seen, more := 0, true; more && seen < lookAhead; {
		polling, cancel := context.WithTimeout(ctx, cursorEvery)
		batches, err := r.Poll(polling, sheet.MaxBatch)
		cancel()
		more = err == nil && len(batches) > 0
		for _, b := range batches {
			more = more && b.Err == nil
			poll := maker.Look(b.Records)
			for row, asked := 0, poll.Asked(); asked != nil && row < asked.Rows; row++ {
				if poll.Offset(row) <= offset {
					continue
				}
				seen, last = seen+1, pipe.Lookahead{Offset: poll.Offset(row), Record: asked.Copy(row)}
				if rand.N(seen) == 0 {
					some = last
				}
			}
		}
	}
	if some != last {
		list = append(list, some)
	}
	if last.Record != nil {
		list = append(list, last)
	}
	return list
}
