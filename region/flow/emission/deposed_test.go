package emission

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
)

// deposed is the machine of a leader that is deposed after it was asked once whether it leads.
type deposed struct {
	*machine
	asked atomic.Int64
}

func (d *deposed) Linearizable(context.Context) error {
	if d.asked.Add(1) > 1 {
		return errors.New("another node leads")
	}
	return nil
}

// Writing a cursor alone may take the right to write once more, from the next leader too: who is none any more sends nothing then.
func TestALeaderDeposedAsItBeginsSendsNothing(t *testing.T) {
	m, s := newMachine(t), &sink{}
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	d := &deposed{machine: m}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		New(Config{Replica: d, Sinks: s}).Run(ctx, nil)
	}()
	await(t, "it finds out, or sends", func() bool { return d.asked.Load() > 2 || len(s.taken()) > 0 })
	cancel()
	<-done
	check(t, s)
}
