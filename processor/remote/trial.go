package remote

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/keyspace/mutant"
	"github.com/watershed-db/watershed/processor/sheet"
)

// maxWitnesses is how many other records a trial tries as its witness.
const maxWitnesses = 3

// try finds out who is at fault for a record that got no answer when it was asked about alone. A shared process proves nothing: another job's batch
// may have ended it, or it may end whatever it is asked. So the record goes to fresh processes of its own, each of which has just answered a
// witness, another record. If it ends maxTries of them, the Fault is proved.
func (q *query) try(ctx context.Context, record *sheet.Sheet, number int, failed error) (*sheet.Answer, error) {
	witnesses := q.witnesses(number)
	if q.p.cfg.Socket != "" || q.process.Recorded || len(witnesses) == 0 {
		return nil, &sheet.Fault{Record: number, What: fmt.Sprintf("the processor does not answer this record, also when asked about it alone: %v", failed)}
	}
	select {
	case q.p.trials <- struct{}{}: // each takes the memory of one more process
		defer func() { <-q.p.trials }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for range maxTries {
		a, witnessed, err := q.trial(ctx, record, witnesses)
		if !witnessed && !mutant.On("verdict-without-a-witness") || !unanswered(err) || ctx.Err() != nil {
			return a, err
		}
		failed = err
	}
	return nil, &sheet.Fault{Record: number, Proved: true,
		What: fmt.Sprintf("the processor answers other records, and not this one, asked %d times: %v", maxTries, failed)}
}

// witnesses returns records to ask about before the one of a number: one that the function has answered, and others of the same call.
func (q *query) witnesses(number int) (list []*sheet.Sheet) {
	q.p.mu.Lock()
	known := q.p.mu.witnesses[q.process.Function]
	q.p.mu.Unlock()
	if known != nil {
		list = append(list, known)
	}
	for row := q.records.Rows - 1; row >= 0 && len(list) < maxWitnesses; row -= max(1, q.records.Rows/maxWitnesses) {
		if row != number {
			list = append(list, q.records.Pick([]int{row}))
		}
	}
	return list
}

// trial asks a fresh process about a witness, and then about the record. witnessed is false if it came no further than the witnesses.
func (q *query) trial(ctx context.Context, record *sheet.Sheet, witnesses []*sheet.Sheet) (a *sheet.Answer, witnessed bool, err error) {
	cfg, alone := q.p.cfg, *q
	cfg.Processes = 1
	alone.p = Start(cfg)
	defer alone.p.Close()
	for _, witness := range witnesses {
		if a, err = alone.once(ctx, witness, cfg.Deadline); err == nil && a.Refused(0) == "" { // an SDK may refuse without calling the function
			a, err = alone.once(ctx, record, cfg.Deadline)
			return a, true, err
		}
		if err != nil && !unanswered(err) {
			return nil, false, err
		}
	}
	if err == nil {
		return nil, false, errors.New("it refuses other records, and does not answer this one")
	}
	return nil, false, fmt.Errorf("it answers other records no more than this one: %w", err)
}

// keepWitness remembers a record of a batch that the function has answered.
func (p *Processor) keepWitness(function string, batch *sheet.Sheet, a *sheet.Answer) {
	for row := range batch.Rows {
		if a.Refused(row) == "" {
			witness := batch.Copy(row)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.mu.witnesses[function] = witness
			return
		}
	}
}
