package remote

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Bounds of a batch. A batch holds as many records as recently took aPace to answer, so that a slow function does not miss
// its deadline.
const (
	maxBatchBytes = 1 << 20
	firstBatch    = 100
	aPace         = 100 * time.Millisecond
	maxTries      = 3 // of one record, each in a fresh process
)

// Call returns a function's answers for records. A batch that gets no answer is retried, then bisected until the record
// that the processor cannot answer is found; the error is then a sheet.Fault. Call is safe for concurrent use.
func (p *Processor) Call(ctx context.Context, process *plan.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	d, err := p.Describe(ctx)
	if err != nil {
		return nil, err
	}
	f, err := wantedFunction(process).in(d)
	if err != nil {
		return nil, err
	}
	q := &invocation{p: p, process: process, records: records, most: sheet.MaxBatch}
	if f.MaxBatch > 0 {
		q.most = min(q.most, int(f.MaxBatch))
	}
	_, q.gives = processor.SheetFields(process)
	var parts []*sheet.Answer
	for from := 0; from < records.Rows; {
		to := q.cut(records, from)
		part := records
		if from > 0 || to < records.Rows {
			part = records.Pick(upTo(from, to))
		}
		a, err := q.ask(ctx, part, from)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", process.Call(), err)
		}
		parts = append(parts, a)
		from = to
		if records.Answered != nil && to < records.Rows {
			records.Answered(to)
		}
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return sheet.Join(parts), nil
}

func upTo(from, to int) []int {
	rows := make([]int, to-from)
	for i := range rows {
		rows[i] = from + i
	}
	return rows
}

// Check returns an error if the job and the processor describe a function differently.
func (p *Processor) Check(ctx context.Context, process *plan.Process) error {
	d, err := p.Describe(ctx)
	if err == nil {
		_, err = wantedFunction(process).in(d)
	}
	return err
}

// Fields converts the fields that a processor has declared.
func Fields(list []*processorv1.Field) (out []sheet.Field) {
	for _, f := range list {
		out = append(out, sheet.Field{Name: f.Name, Type: sheet.Type(f.Type)})
	}
	return out
}

// invocation asks one function about the records of one Call.
type invocation struct {
	p       *Processor
	process *plan.Process
	records *sheet.Sheet // of the Call
	gives   []sheet.Field
	most    int // records in a batch
}

// cut returns the end of the batch that begins at a record.
func (q *invocation) cut(records *sheet.Sheet, from int) int {
	q.p.mu.Lock()
	pace := q.p.mu.paces[q.process.Function]
	q.p.mu.Unlock()
	if pace == 0 {
		pace = firstBatch
	}
	n := min(q.most, pace)
	if records.Size() > maxBatchBytes {
		n = min(n, max(1, int(int64(records.Rows)*maxBatchBytes/int64(records.Size()))))
	}
	return min(from+n, records.Rows)
}

// ask returns the answer to a batch that begins at record number first of its sheet.
func (q *invocation) ask(ctx context.Context, batch *sheet.Sheet, first int) (*sheet.Answer, error) {
	deadline := q.p.cfg.Deadline
	a, err := q.sendBatch(ctx, batch, deadline)
	if unanswered(err) && !tooLarge(err) && ctx.Err() == nil {
		a, err = q.sendBatch(ctx, batch, deadline)
	}
	if unanswered(err) && ctx.Err() == nil {
		return q.bisect(ctx, batch, first)
	}
	return a, err
}

// unanswered reports whether an error says nothing about the records, so that they may be retried.
func unanswered(err error) bool {
	var none *noAnswerError
	return errors.As(err, &none) || errors.Is(err, sheet.ErrShape) || tooLarge(err)
}

func tooLarge(err error) bool { return status.Code(err) == codes.ResourceExhausted }

// bisect bisects an unanswered batch, with a short deadline for each half, until one record is left. That record gets the
// full deadline.
func (q *invocation) bisect(ctx context.Context, batch *sheet.Sheet, first int) (*sheet.Answer, error) {
	if batch.Rows == 1 {
		a, err := q.sendBatch(ctx, batch, q.p.cfg.Deadline)
		if !unanswered(err) || ctx.Err() != nil {
			return a, err
		}
		return q.try(ctx, batch, first, err)
	}
	middle := batch.Rows / 2
	var halves []*sheet.Answer
	for _, rows := range [][]int{upTo(0, middle), upTo(middle, batch.Rows)} {
		half := batch.Pick(rows)
		a, err := q.sendBatch(ctx, half, q.p.cfg.Deadline/10)
		if unanswered(err) && ctx.Err() == nil {
			a, err = q.bisect(ctx, half, first+rows[0])
		}
		if err != nil {
			return nil, err
		}
		halves = append(halves, a)
	}
	return sheet.Join(halves), nil
}

// sendBatch sends a batch and waits for its answer.
func (q *invocation) sendBatch(ctx context.Context, batch *sheet.Sheet, deadline time.Duration) (*sheet.Answer, error) {
	c := &call{deadline: deadline, answer: make(chan answer, 1),
		request: &processorv1.MapRequest{Function: q.process.Function, Version: uint32(q.process.Version), Count: uint32(batch.Rows),
			Recorded: q.process.Recorded}}
	for i := range batch.Columns {
		x := &batch.Columns[i]
		c.request.Takes = append(c.request.Takes, &processorv1.Column{Texts: x.Texts, Ints: x.Ints, Floats: x.Floats, Bools: x.Bools, Nulls: x.Nulls})
	}
	if err := q.p.send(ctx, c); err != nil {
		return nil, err
	}
	select {
	case a := <-c.answer:
		if a.err != nil {
			return nil, a.err
		}
		out, err := checkResponse(a.response, q.gives, batch.Rows)
		if err == nil {
			q.p.observeLatency(q.process.Function, batch.Rows, a.took)
			q.p.keepCanary(q.process.Function, batch, out)
		}
		return out, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// observeLatency records how long a function took.
func (p *Processor) observeLatency(function string, records int, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fits := int(float64(records) * float64(aPace) / float64(max(took, time.Microsecond)))
	p.mu.paces[function] = max(1, min(fits, sheet.MaxBatch, 4*max(records, p.mu.paces[function])))
}

// checkResponse checks a response for the given number of records.
func checkResponse(r *processorv1.MapResponse, gives []sheet.Field, records int) (*sheet.Answer, error) {
	if int64(r.Count) != int64(records) {
		return nil, fmt.Errorf("%w: the UDF server's response covers %d records, but the request had %d; this is a bug in the UDF server", sheet.ErrShape, r.Count, records)
	}
	columns := make([]sheet.Column, len(r.Gives))
	for i, c := range r.Gives {
		if len(c.GetBlobs()) > 0 {
			return nil, fmt.Errorf("%w: the response has a column of type bytes, which is not supported: make the UDF return a string instead", sheet.ErrShape)
		}
		columns[i] = sheet.Column{Texts: c.GetTexts(), Ints: c.GetInts(), Floats: c.GetFloats(), Bools: c.GetBools(), Nulls: c.GetNulls()}
	}
	var refusals []sheet.Refusal
	for _, x := range r.Refusals {
		refusals = append(refusals, sheet.Refusal{Record: x.GetRecord(), Reason: x.GetReason(), Doubtful: !x.GetCertain() && !isNullOfOlderSDK(x)})
	}
	return sheet.NewAnswer(gives, records, columns, r.Rows, refusals)
}

// isNullOfOlderSDK reports whether a refusal is that of a null argument, from an SDK of a release that lacks the field certain.
// Programs built with one keep working, and only its message says that the record is at fault. Later SDKs set the field.
func isNullOfOlderSDK(x *processorv1.Refusal) bool {
	return strings.Contains(x.GetReason(), " is null, and declared as ")
}
