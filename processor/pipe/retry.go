package pipe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// A record is asked about again this often. The pause before that begins at firstPause, and doubles.
	retries, firstPause = 4, 500 * time.Millisecond
	// allPauses is their sum. Beyond it a source spends at most one part in pauseShare of its time in pauses, so that a steady
	// share of bad records does not hold it up.
	allPauses, pauseShare = firstPause<<retries - firstPause, 10
	// maxRun is how many failures in a row an earlier record can vouch for. Its answer may come from a cache, or all new records may
	// have a form that the function does not know.
	maxRun = 10
	// rowlessAfter is how long a function must give no row to count as one that never does.
	rowlessAfter = 10 * time.Minute
)

// Canary remembers a record that a pipe's function has answered. The sources of a pipe share one. The zero value is empty.
type Canary struct {
	record atomic.Pointer[sheet.Sheet]
	gives  atomic.Bool // the function has been seen to give a row
}

// Retrier decides whether an error that the function's author has not classified is the record's fault. It is, if the record fails again
// and again after the function has answered another one. A Retrier serves one source, and is not safe for concurrent use.
type Retrier struct {
	Call func(context.Context, *sheet.Sheet) (*sheet.Answer, error)
	// Ahead returns a few of the source's records beyond an offset, as the function takes them.
	Ahead  func(ctx context.Context, offset int64) []Lookahead
	Sleep  func(context.Context, time.Duration) bool
	Canary *Canary

	run       int           // records in a row that have gone aside
	paused    time.Duration // lately; it shrinks as time passes
	began     time.Time     // of the first poll,
	seen      time.Time     // and of the latest
	lookahead Lookahead     // the last one that was answered
}

// Lookahead is a record that the source has not reached.
type Lookahead struct {
	Offset int64
	Record *sheet.Sheet
}

// Retry asks again about the doubtful refusals in the answer to a poll, and returns the final answer. It fails with a sheet.Fault, for the
// first record that has to wait, if nothing shows that the function works.
func (r *Retrier) Retry(ctx context.Context, now time.Time, p *Poll, a *sheet.Answer) (*sheet.Answer, error) {
	if r.began.IsZero() {
		r.began = now
	}
	r.paused, r.seen = max(0, r.paused-now.Sub(r.seen)/pauseShare), now
	for try := 0; try < retries && len(a.Doubtful()) > 0; try++ {
		if try == 1 { // one more call mends most errors, and costs no call about another record
			if err := r.checkHealthy(ctx, p, a); err != nil {
				return nil, err
			}
		}
		pause := min(firstPause<<try, allPauses-r.paused)
		r.paused += pause
		if !r.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
		again, err := r.Call(ctx, p.asked.Pick(a.Doubtful()))
		if fault, ok := errors.AsType[*sheet.Fault](err); ok {
			fault.Record = a.Doubtful()[fault.Record]
		}
		if err != nil {
			return nil, err
		}
		a = a.Amend(again)
	}
	if last := r.last(a); last >= 0 {
		r.run = 0
		r.Canary.record.Store(p.asked.Copy(last))
	}
	r.run += len(r.trailing(a))
	return a, nil
}

// last returns the last record of an answer which shows that the function works, or -1. A filtered record does so only for a function
// that never gives a row: others may filter before they call their service.
func (r *Retrier) last(a *sheet.Answer) int {
	if _, rows := a.Size(); rows > 0 {
		r.Canary.gives.Store(true)
	}
	rowless := !r.Canary.gives.Load() && r.seen.Sub(r.began) >= rowlessAfter
	for record := a.Records() - 1; record >= 0; record-- {
		if from, to := a.Rows(record); a.Refused(record) == "" && (from < to || rowless) {
			return record
		}
	}
	return -1
}

// trailing returns the doubtful records after the last one that was answered.
func (r *Retrier) trailing(a *sheet.Answer) []int {
	i, _ := slices.BinarySearch(a.Doubtful(), r.last(a))
	return a.Doubtful()[i:]
}

// checkHealthy fails unless the function has answered some record since it first failed on the doubtful ones.
func (r *Retrier) checkHealthy(ctx context.Context, p *Poll, a *sheet.Answer) error {
	trailing := r.trailing(a)
	if len(trailing) == 0 {
		return nil
	}
	run, known := r.run+len(trailing), r.Canary.record.Load()
	if last := r.last(a); last >= 0 {
		run, known = len(trailing), p.asked.Copy(last)
	}
	if known != nil && run <= maxRun && r.answers(ctx, known) {
		return nil
	}
	end := p.Offset(p.asked.Rows - 1)
	if r.lookahead.Offset > end && r.answers(ctx, r.lookahead.Record) {
		return nil
	}
	for _, later := range r.Ahead(ctx, end) {
		if r.answers(ctx, later.Record) {
			r.lookahead = later
			return nil
		}
	}
	return &sheet.Fault{Record: trailing[0],
		What: fmt.Sprintf("%s; no later record succeeds, so the cause may be an outage, and the record waits", a.Refused(trailing[0]))}
}

// answers reports whether the function works for a record. The answer is dropped.
func (r *Retrier) answers(ctx context.Context, record *sheet.Sheet) bool {
	a, err := r.Call(ctx, record)
	return err == nil && r.last(a) == 0
}
