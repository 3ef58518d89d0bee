package read

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const wideRows, wideBytes = 400, 50_000

// reader is a subscriber that takes some time for each message.
type reader struct {
	*watch
	takes time.Duration
	rows  int
}

// tellWideRows passes one large change to subscribers, on a node whose queues have so many bytes. It returns the most that they took.
func tellWideRows(t *testing.T, queueBytes int, readers ...*reader) (peak int) {
	var ws []*watch
	for _, r := range readers {
		r.watch = watcher()
		ws = append(ws, r.watch)
	}
	f := chargedBroadcast(new(budgettest.Memory), ws...)
	f.queued.most, f.taken = queueBytes, make(chan struct{}, 1)
	for _, r := range readers {
		r.segment.spec.Plan, r.broadcast, r.subscription = new(plan.Plan), f, &subscription{counter: r.server.slow}
		defer clock.Beside(t.Context(), func(ctx context.Context) {
			r.send = func(m any) error {
				r.rows += len(decodeSent(t, m).GetRows())
				clock.Sleep(ctx, r.takes)
				return ctx.Err()
			}
			for r.flush(ctx) == nil && clock.Await(ctx, r.wake) == nil {
			}
		})()
	}
	c := &collector{f: f, ctx: t.Context(), mask: rowid.NewMask(new(plan.Stage), rowid.Secret{}), part: &changes{g: emptyStage(), state: &watershedv1.ShardState{}}}
	wide := []crdt.Value{crdt.Text(string(make([]byte, wideBytes)))}
	for i := range wideRows {
		if err := c.add(&rows.Row{Key: fmt.Append(nil, i), End: crdt.MaxTime, Values: wide}, false); err != nil {
			t.Fatal(err)
		}
		peak = max(peak, f.queued.Bytes())
	}
	f.tell(t.Context(), c.part)
	<-time.After(patience)
	return peak
}

func TestALargeChangeIsReadOnlyAsFastAsItsSubscriberTakesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		only := &reader{takes: time.Second}
		if peak := tellWideRows(t, maxBehind, only); only.rows != wideRows || peak > 3*rowForms*(partBytes+wideBytes) {
			t.Errorf("it got %d of %d rows, of which %d bytes waited: %v", only.rows, wideRows, peak, only.mu.err)
		}
	})
}

func TestASlowSubscriberHoldsUpNoOtherAndKeepsToTheNodesBound(t *testing.T) {
	const queueBytes = 8 << 20
	for name, takes := range map[string]time.Duration{"slow": 3 * time.Second, "stuck": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fast, slow, began := &reader{takes: time.Millisecond}, &reader{takes: takes}, time.Now()
				peak := tellWideRows(t, queueBytes, fast, slow)
				if took := time.Since(began) - patience; fast.rows != wideRows || took > 3*grace {
					t.Errorf("the fast one got %d of %d rows in %v: %v", fast.rows, wideRows, took, fast.mu.err)
				}
				if !errors.Is(slow.mu.err, errTooSlow) || peak > queueBytes+minBehind {
					t.Errorf("%d bytes waited for the slow one, which ends with %v", peak, slow.mu.err)
				}
			})
		})
	}
}

func TestASubscriberThatPausesBrieflyIsNotCutOffForAFasterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fast, pausing := &reader{}, &reader{takes: 300 * time.Millisecond}
		if tellWideRows(t, 0, fast, pausing); pausing.rows != wideRows {
			t.Errorf("it got %d of %d rows: %v", pausing.rows, wideRows, pausing.mu.err)
		}
	})
}

func TestAWatcherOfFewWideRowsThatFallsBehindReadsAllRows(t *testing.T) {
	w, wide := watcher(), []*rows.Row{{Key: make([]byte, 1<<20)}}
	f := testBroadcast(w)
	for range maxBehind>>20/rowForms + 2 {
		f.tell(t.Context(), &changes{rows: wide})
	}
	if !w.mu.all || len(w.mu.queue) != 0 {
		t.Errorf("%d changes wait", len(w.mu.queue))
	}
}
