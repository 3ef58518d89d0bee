package folding

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
)

// refuser is a fold that refuses every event.
type refuser struct{ calls atomic.Int64 }

func (f *refuser) CallFold(_ context.Context, _ *plan.Plan, parts []fold.Part) (replies []fold.Reply, _ error) {
	f.calls.Add(1)
	for _, p := range parts {
		r := fold.Reply{Taken: len(p.Events)}
		for i, e := range p.Events {
			r.Refusals = append(r.Refusals, fold.Refusal{Event: &p.Events[i], Time: e.Place, Reason: "no"})
		}
		replies = append(replies, r)
	}
	return replies, nil
}

// letterBox keeps the dead letters of the last write, once it is open.
type letterBox struct {
	open atomic.Bool
	got  atomic.Pointer[[]log.Message]
}

func (b *letterBox) Reject(_ context.Context, letters []log.Message) error {
	if !b.open.Load() {
		return errors.New("closed")
	}
	b.got.Store(&letters)
	return nil
}

func (*letterBox) Close() {}

func TestAFoldWaitsUntilARefusedEventIsSetAside(t *testing.T) {
	t.Parallel()
	r, function, box := newRig(t), new(refuser), new(letterBox)
	r.bring("a", event{"k1", 500, 7})
	r.pass(1000)
	r.lead(&sink{}, func(f *Folding) { f.c.Functions, f.c.DeadLetters = function, box })
	r.await("the fold to wait", func() bool {
		return strings.Contains(r.why.Load().(string), "can't be written to topic watershed-rejected")
	})
	box.open.Store(true)
	r.await("the fold to continue", func() bool { return box.got.Load() != nil && r.why.Load() == "" })
	m := (*box.got.Load())[0]
	const want = `watershed-rejected {"k":"k1"} {"pad":7} [{reason invalid: no} {source a/events/0} {offset 0} {event_time 1970-01-01T00:00:00.5Z} {job chains}]`
	if got := fmt.Sprintf("%s %s %s %s", m.Topic, m.Key, m.Value, m.Headers); got != want || function.calls.Load() != 1 {
		t.Errorf("after %d calls the dead letter is %s", function.calls.Load(), got)
	}
}
