package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// shower is other regions that tell how far they may have sent rows.
type shower struct {
	noOthers
	shown atomic.Int64
}

func (s *shower) Shown(*shard.Generation) int64 { return s.shown.Load() }

// pieces is a shard that takes no more than most marks of an Inherit.
type pieces struct {
	*machine
	most int
}

func (p pieces) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	if c, ok := c.(*outbox.Inherit); ok && len(c.Dirty) > p.most {
		p.t.Errorf("a command holds %d marks", len(c.Dirty))
	}
	return p.machine.Propose(ctx, c)
}

// Another region may have sent any number of rows that `having` no longer passes, also of one window: each is retracted once, in
// pieces that fit into a command and the outbox.
func TestManyRowsAreTakenBack(t *testing.T) {
	m, s, others := newMachine(t), &sink{}, &shower{}
	others.shown.Store(crdt.MinTime)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	const most = 20
	e := New(Config{Replica: pieces{m, most}, Sinks: s, Others: others})
	e.retractBatch = most
	go func() {
		defer close(done)
		e.Run(ctx, nil)
	}()
	defer func() { cancel(); <-done }()

	src, rows := source("a"), 3*most+5
	hidden := crdt.NewCell(m.j.First().Schema())
	for range 3 {
		hidden.Touch(5)
		hidden.Add(0, crdt.Null(), crdt.Order{Time: 5, Source: &src})
	}
	a := crdt.Advance{Generation: m.id, Origin: "a"}
	for i := range rows {
		a.Deltas = append(a.Deltas, crdt.Delta{Slot: crdt.Slot{Time: 10, Key: crdt.Text(fmt.Sprintf("%06d", i)).AppendKey(nil)},
			Cell: hidden.AppendTo(nil)})
	}
	m.take(a, 15)
	m.advance("b", "y", 6, 15)
	await(t, "the window is sent", func() bool { return m.settled(10) })

	m.findUnreadable()
	others.shown.Store(10)
	m.must(&shard.Reach{}) // any command has it look
	await(t, "all are taken back", func() bool { return m.settled(10) && m.generation().Outbox.Theirs == 10 })
	all := s.taken()
	seen := make(map[string]bool, len(all))
	for _, row := range all {
		seen[row] = true
	}
	if len(all) != rows+1 || len(seen) != rows+1 {
		t.Errorf("%d rows, %d of them different, want %d", len(all), len(seen), rows+1)
	}
}

// Rows that are to be taken back stand in windows that were settled long ago, and are taken back although the shard forgets that they
// were marked before they are sent: a scan of what was sent passes settled windows over.
func TestWhatIsTakenBackIsNotForgotten(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]func(m *machine){
		"one mark too many": func(m *machine) {
			a := crdt.Advance{Generation: m.id, Origin: "a"}
			for i := range outbox.MaxDirty {
				a.Deltas = append(a.Deltas, m.delta("a", fmt.Sprintf("%06d", i), 95))
			}
			m.take(a, 115)
		},
		"a state join": func(m *machine) { m.join("b", 125) },
	} {
		t.Run(name, func(t *testing.T) {
			m, s, others := newMachineOf(t, lateFile), &sink{}, &shower{}
			others.shown.Store(crdt.MinTime)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				New(Config{Replica: m, Sinks: s, Others: others}).Run(ctx, nil)
			}()
			defer func() { cancel(); <-done }()
			m.advance("a", "x", 5, 10)
			m.advance("a", "x", 6, 115) // n = 2: having hides it
			m.advance("b", "y", 96, 115)
			await(t, "all is sent", func() bool { return m.settled(110) })
			check(t, s, `.090-.100 y "n":1,"revision":1,"complete":true`)

			m.findUnreadable()
			await(t, "the repair has ended", func() bool { return m.settled(110) })
			s.set(errors.New("broker down"))
			others.shown.Store(10)
			m.must(&shard.Reach{}) // any command has it look
			await(t, "the row is marked", func() bool { return m.generation().Outbox.Pending == 1 })
			forget(m)
			if o := m.generation().Outbox; o.Pending > 0 || o.Full >= 10 {
				t.Fatalf("nothing was forgotten: %+v", o)
			}
			s.set(nil)
			await(t, "all is sent again", func() bool { return m.settled(110) })
			if !slices.Contains(s.taken(), `-.010 x "revision":2,"retracted":true`) {
				t.Errorf("the row is not taken back by %d others", len(s.taken()))
			}
		})
	}
}
