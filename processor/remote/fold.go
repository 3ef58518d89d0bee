package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Bounds of what is kept of a fold's response: the bytes of a refusal's reason and of a warning, and the number of warnings.
const maxReason, maxWarning, maxWarnings = 200, 400, 8

// foldCall is a fold call in flight.
type foldCall struct {
	request  *processorv1.FoldRequest
	response *processorv1.FoldResponse
	done     chan error // has room for it
}

// serveFolds hands calls of folds to one process, one at a time, until ctx ends. It kills a process that misses its
// deadline.
func (p *Processor) serveFolds(ctx context.Context, client processorv1.ProcessorServiceClient, explain func(error) error, end func()) {
	for ctx.Err() == nil {
		select {
		case c := <-p.folds:
			p.folded.Add(1)
			err := c.ask(ctx, client, p.cfg)
			if err != nil && !resumable(err) {
				err = explain(err)
				end()
			}
			c.done <- err
		case <-ctx.Done():
		}
	}
}

func (c *foldCall) ask(ctx context.Context, client processorv1.ProcessorServiceClient, cfg Config) (err error) {
	if cfg.Deadline > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cfg.Deadline)
		defer cancel()
	}
	c.response, err = client.Fold(ctx, c.request)
	switch status.Code(err) {
	case codes.DeadlineExceeded:
		return fmt.Errorf("%w: %s", errLate, cfg.Deadline)
	case codes.Canceled, codes.Unavailable:
		return errors.New("the process has ended")
	}
	return err
}

// sendFold hands a call to a process and waits for it to finish. It fails with ErrDown if no process is serving and the
// last one failed to start.
func (p *Processor) sendFold(ctx context.Context, c *foldCall) error {
	for sent := false; !sent; {
		p.mu.Lock()
		serving, down, changed := p.mu.serving, p.mu.down, p.mu.changed
		p.mu.Unlock()
		if serving == 0 && down != nil {
			return p.isDown(down)
		}
		select {
		case p.folds <- c:
			sent = true
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
	select {
	case err := <-c.done:
		if err != nil {
			return fmt.Errorf("%w: %w", fold.ErrNoAnswer, err)
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// CallFold implements fold.Caller.
func (p *Processor) CallFold(ctx context.Context, j *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	f, err := p.foldOf(ctx, j)
	if err != nil {
		return nil, err
	}
	replies, err := p.fold(ctx, j, f, parts)
	if err == nil && len(replies) > 0 && replies[0].Taken > 0 && len(replies[0].Refusals) == 0 {
		if canary, err := foldRequest(j, Fields(f.Takes), []fold.Part{parts[0].First()}); err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.mu.foldCanaries[f.Name] = canary
		}
	}
	return replies, err
}

func (p *Processor) foldOf(ctx context.Context, j *plan.Plan) (*processorv1.Function, error) {
	d, err := p.Describe(ctx)
	if err != nil {
		return nil, err
	}
	return wantedFold(j.Fold).in(d)
}

func (p *Processor) fold(ctx context.Context, j *plan.Plan, f *processorv1.Function, parts []fold.Part) ([]fold.Reply, error) {
	request, err := foldRequest(j, Fields(f.Takes), parts)
	if err != nil {
		return nil, err
	}
	c := &foldCall{request: request, done: make(chan error, 1)}
	if err := p.sendFold(ctx, c); err != nil {
		return nil, err
	}
	replies, err := readFolded(c.response, Fields(f.Gives), parts)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", fold.ErrNoAnswer, err)
	}
	return replies, nil
}

// foldRequest concatenates the events of all parts, with their values in the order of takes.
func foldRequest(j *plan.Plan, takes []sheet.Field, parts []fold.Part) (*processorv1.FoldRequest, error) {
	r := &processorv1.FoldRequest{Function: j.Fold.Function, Version: uint32(j.Fold.Version), Times: &processorv1.Column{}, Places: &processorv1.Column{},
		Past: j.Fold.Past}
	_, fields := processor.SheetFields(&plan.Process{Gives: j.Fold.Takes})
	events, row := sheet.New(fields), make([]crdt.Value, len(fields))
	for _, p := range parts {
		key, err := j.First().DecodeKey(p.Key)
		if err != nil {
			return nil, err
		}
		k := &processorv1.FoldKey{Key: string(rows.NewJSON(j.First()).AppendKey(nil, key)), State: p.State, Events: uint32(len(p.Events)), End: p.End}
		for _, t := range p.Timers {
			k.Timers = append(k.Timers, &processorv1.Timer{Name: t.Name, At: t.At})
			if t.At < p.Touched {
				k.Touched = &p.Touched
			}
		}
		r.Keys = append(r.Keys, k)
		for i := range p.Events {
			e := &p.Events[i]
			if err := j.Fold.Values(e, row); err != nil {
				return nil, err
			}
			events.Append(row)
			r.Times.Ints, r.Places.Ints = append(r.Times.Ints, e.Time), append(r.Places.Ints, e.Place)
		}
	}
	for _, f := range takes {
		x := &events.Columns[slices.Index(fields, f)]
		r.Takes = append(r.Takes, &processorv1.Column{Texts: x.Texts, Ints: x.Ints, Floats: x.Floats, Bools: x.Bools, Nulls: x.Nulls})
	}
	return r, nil
}

// readFolded decodes a response and checks its columns. processor/fold checks the result for each key.
func readFolded(r *processorv1.FoldResponse, gives []sheet.Field, parts []fold.Part) ([]fold.Reply, error) {
	times := r.GetTimes().GetInts()
	rows, err := checkResponse(&processorv1.MapResponse{Count: uint32(len(times)), Gives: r.Gives}, gives, len(times))
	if err != nil {
		return nil, err
	}
	if len(r.Keys) > len(parts) {
		return nil, fmt.Errorf("%d keys are answered of %d", len(r.Keys), len(parts))
	}
	replies, row := make([]fold.Reply, len(r.Keys)), 0
	for i, k := range r.Keys {
		reply := &replies[i]
		reply.Refusals, err = refusalsOf(k, &parts[i])
		if err != nil {
			return nil, err
		}
		reply.Taken, reply.State = int(k.GetEvents()), k.GetState()
		for _, t := range k.GetTimers() {
			reply.Timers = append(reply.Timers, fold.Timer{Name: t.GetName(), At: t.GetAt()})
		}
		if int(k.GetRows()) > len(times)-row {
			return nil, fmt.Errorf("the stateful UDF's response has %d rows, but its row counts per key add up to more: this is a bug in the UDF server", len(times))
		}
		for end := row + int(k.GetRows()); row < end; row++ {
			if why := rows.Refused(row); why != "" {
				return nil, errors.New(why)
			}
			var values []byte
			for column := range gives {
				values = crdt.AppendValues(values, rows.Value(row, column))
			}
			reply.Rows = append(reply.Rows, fold.Row{Time: times[row], Values: values})
		}
	}
	if row != len(times) {
		return nil, fmt.Errorf("the stateful UDF's response has %d rows, but its row counts per key add up to %d: this is a bug in the UDF server", len(times), row)
	}
	for i := 0; i < min(len(r.Warnings), maxWarnings) && len(replies) > 0; i++ {
		replies[0].Warnings = append(replies[0].Warnings, cut(r.Warnings[i], maxWarning))
	}
	return replies, nil
}

func cut(s string, n int) string { return strings.ToValidUTF8(s[:min(len(s), n)], "") }

func refusalsOf(k *processorv1.FoldedKey, p *fold.Part) (list []fold.Refusal, err error) {
	for _, x := range k.GetRefusals() {
		r := fold.Refusal{Time: x.GetAt(), Timer: cut(x.GetTimer(), fold.MaxName), Reason: cut(x.GetReason(), maxReason)}
		if r.Timer == "" {
			if int(x.GetEvent()) >= min(int(k.GetEvents()), len(p.Events)) {
				return nil, fmt.Errorf("the UDF's response rejects event %d, which is not among the events that the response reports as processed: this is a bug in the UDF server", x.GetEvent())
			}
			r.Event = &p.Events[x.GetEvent()]
			r.Time = r.Event.Place
		}
		list = append(list, r)
	}
	return list, nil
}

// Fold is Processor.Fold on the first processor that has the job's fold.
func (s Set) CallFold(ctx context.Context, j *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	p, err := s.find(wantedFold(j.Fold))
	if err != nil {
		return nil, err
	}
	return p.CallFold(ctx, j, parts)
}

// Try is Processor.Try on the first processor that has the job's fold.
func (s Set) Try(ctx context.Context, j *plan.Plan, c fold.Case) ([]fold.Reply, error) {
	p, err := s.find(wantedFold(j.Fold))
	if err != nil {
		return nil, err
	}
	return p.Try(ctx, j, c)
}

// CheckFold returns why none of the processors has a job's fold, or nil. It waits for those that have just been started.
func (s Set) CheckFold(ctx context.Context, f *plan.Fold) error {
	return s.check(ctx, wantedFold(f))
}
