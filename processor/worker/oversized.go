package worker

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/rowheader"
)

// createRejectedTopic creates the dead-letter topic before the first message for it.
func (p *pipeTask) createRejectedTopic(ctx context.Context, part []log.Message) error {
	if p.hasRejectedTopic || !slices.ContainsFunc(part, func(m log.Message) bool { return m.Topic == deadletter.Topic }) {
		return nil
	}
	if err := deadletter.Check(ctx, p.f.w.config.Cluster); err != nil {
		return deadletter.Unwritable(err)
	}
	p.hasRejectedTopic = true
	return nil
}

// divertOversized sends a pipe's rows that its topic can't take to the dead-letter topic, and truncates invalid records that theirs can't.
// A copy must have every record, so it waits instead.
func (p *pipeTask) divertOversized(ctx context.Context, part []log.Message) error {
	cluster, j := p.f.w.config.Cluster, p.f.job
	for i := 0; i < len(part) && !j.Pipe.Copies; i++ {
		m := &part[i]
		why := deadletter.CheckSize(ctx, cluster, *m)
		if why == nil {
			continue
		}
		if m.Topic == j.Pipe.To {
			if err := deadletter.Create(ctx, cluster); err != nil {
				return fmt.Errorf("%w; to send such rows to a dead-letter topic, create topic %s: %w", why, deadletter.Topic, err)
			}
			m.Headers = append(slices.Clip(m.Headers), crdt.Header{Key: rowheader.Job, Value: []byte(j.Name)},
				crdt.Header{Key: "topic", Value: []byte(m.Topic)}, crdt.Header{Key: "reason", Value: []byte(why.Error())})
			m.Topic, m.Partition, m.Timestamp = deadletter.Topic, log.AnyPartition, 0
			p.diverted++
		}
		*m = deadletter.Fit(ctx, cluster, *m)
	}
	return nil
}

// reportDiverted tells of the rows that a committed transaction has sent to the dead-letter topic. It began at an offset.
func (p *pipeTask) reportDiverted(from int64) {
	if p.diverted == 0 {
		return
	}
	p.f.w.metrics.pipeRejected.WithLabelValues(p.f.job.Name).Add(float64(p.diverted))
	p.f.omit(p.ID, from, crdt.Counted, fmt.Sprintf("a row of this record or a later one is too large for topic %s, and is in %s instead: raise max.message.bytes",
		p.f.job.Pipe.To, deadletter.Topic), nil)
	p.diverted = 0
}
