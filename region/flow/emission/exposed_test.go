package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	hookSink = "{webhook: {target: alerts}}"
	hook     = "webhook alerts" // its outlet
)

// endpoint is a sink without transactions or a cursor: its reader sees each row that is written.
type endpoint struct {
	sink
	spec emit.Spec
}

func (e *endpoint) Open(_ context.Context, spec emit.Spec) (emit.Outlet, error) {
	e.spec = spec
	return e, nil
}

func (e *endpoint) Cursors(context.Context) ([]string, error) { return []string{""}, nil }
func (e *endpoint) Commit(context.Context, string) error      { return nil }
func (e *endpoint) Close()                                    {}

func (e *endpoint) Write(_ context.Context, rows []rows.Row) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range rows {
		e.values = append(e.values, short(asSent(e.spec, &rows[i])))
	}
	return e.fail
}

// A window's first batch fails after its reader has seen a row, and `having` hides that row before the next try.
func TestARowOfAFailedBatchIsRetracted(t *testing.T) {
	for _, changed := range []int{0, dirtyBatch} { // other rows, whose marks come first
		m, e := newMachine(t), &endpoint{}
		e.set(errors.New("down"))
		for range 3 {
			m.advance("a", "never seen", 5, 5)
		}
		m.advance("a", "x", 5, 15)
		m.advance("b", "x", 5, 15)
		run := func(what string, until func() bool) {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				New(Config{Replica: m, Sinks: e}).Run(ctx, nil)
			}()
			defer func() { cancel(); <-done }()
			await(t, what, until)
		}
		run("the row is seen", func() bool { return len(e.taken()) > 0 })
		a := crdt.Advance{Generation: m.id, Origin: "a"}
		for i := range changed {
			a.Deltas = append(a.Deltas, m.delta("a", fmt.Sprintf("%06d", i), 5))
		}
		a.Deltas = append(a.Deltas, m.delta("a", "x", 5))
		m.take(a, 15)
		e.set(nil)
		run("the window is sent", func() bool { return m.settled(10) })
		retracted := func(k string) bool {
			return slices.ContainsFunc(e.taken(), func(row string) bool { return strings.Contains(row, " "+k+" ") && strings.Contains(row, "retracted") })
		}
		if !retracted("x") || changed == 0 && retracted("never seen") {
			t.Errorf("with %d other changes: x is retracted: %v; a row that nobody has seen: %v", changed, retracted("x"), retracted("never seen"))
		}
	}
}

// The same where the shard is flipped before the next try: the next owner retracts the row.
func TestARowOfAFailedBatchIsRetractedAfterAFlip(t *testing.T) {
	p := newPairOf(t, 1, withSinks(lateFile, hookSink))
	a, b := p.world.Region("a"), p.world.Region("b")
	p.hooks["a"].set(errors.New("down"))
	p.now = 15
	p.record(a, "x", 5)
	p.record(b, "y", 15)
	p.world.Await("the row is seen", func() bool { return len(p.hooks["a"].taken()) > 0 })
	p.record(a, "x", 5) // hides it
	p.flip()
	p.world.Await("the window is sent", func() bool {
		o := p.generation(b).For(hook).Outbox
		return o.From == "" && o.Open == nil && o.Pending == 0 && o.Full == 10
	})
	if got := p.hooks["b"].taken(); len(got) != 1 || !strings.Contains(got[0], " x ") || !strings.Contains(got[0], "retracted") {
		t.Errorf("the next owner has sent %q", got)
	}
}
