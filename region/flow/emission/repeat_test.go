package emission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
)

// writeOnly is a sink whose rows can't be read back.
type writeOnly struct{ *sink }

func (s writeOnly) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	o, err := s.sink.Open(ctx, spec)
	return struct{ emit.Outlet }{o}, err
}

// Raise begins the region's next epoch.
func (m *machine) Raise(_ context.Context, above election.Epoch) error {
	rec := m.State().Ownership().Record
	first := election.EntryID{Epoch: above.Next(rec.Self), Position: rec.Last + 1}
	m.change(election.Command{Kind: election.Append, Write: election.Write{Epoch: first.Epoch, Prev: rec.LastID(),
		Control: []election.Control{{EntryID: first, Config: rec.Config()}}, Last: first.Position, Confirmed: first.Position}})
	return nil
}

// leadWith runs a leader that can raise its epoch, until stop is called.
func leadWith(m *machine, s emit.Opener, others Others) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() { New(Config{Replica: m, Sinks: s, Others: others}).Run(ctx, m) })
	stop = func() { cancel(); running.Wait() }
	m.t.Cleanup(stop)
	return stop
}

// checkOnce fails if a sink has a version twice.
func checkOnce(t *testing.T, s *sink) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := map[string]bool{}
	for i, row := range s.values {
		version := fmt.Sprint(row, " of epoch ", election.Epoch(s.epochs[i]))
		if seen[version] {
			t.Errorf("the sink has %s twice", version)
		}
		seen[version] = true
	}
}

// A region on old disks can't ask every kind of sink which rows it has. It sends them again under a higher epoch.
func TestForgottenRowsComeUnderAHigherEpoch(t *testing.T) {
	s := &sink{}
	for range 2 {
		m := newMachine(t)
		stop := leadWith(m, writeOnly{s}, nil)
		m.advance("a", "x", 5, 15)
		m.advance("b", "y", 6, 15)
		await(t, "the window is sent", func() bool { return m.settled(10) })
		stop()
	}
	if checkOnce(t, s); len(s.taken()) != 4 {
		t.Errorf("the sink holds %q, want both rows under two epochs", s.taken())
	}
}

// The former owner reports how far it has sent after this one has retracted a row. Only the other hidden row is retracted then. A
// leader that does not know what its predecessor has retracted begins a new epoch.
func TestARetractionIsSentOnceInAnEpoch(t *testing.T) {
	t.Parallel()
	sessions := strings.Replace(lateFile, "tumbling: 10ms", "session: 10ms", 1)
	for name, file := range map[string]string{"windows": lateFile, "sessions": sessions} {
		for _, replaced := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", replaced), func(t *testing.T) {
				m, s, others := newMachineOf(t, file), &sink{}, &shower{}
				others.shown.Store(crdt.MinTime)
				stop := leadWith(m, s, others)
				epoch := m.State().Epoch()
				m.advance("a", "x", 5, 5)
				m.advance("a", "y", 5, 5)
				m.advance("a", "y", 5, 30) // n = 2: having hides it
				m.advance("b", "z", 35, 30)
				await(t, "the window is sent", func() bool { return m.settled(30) })
				m.findUnreadable()
				m.advance("a", "x", 5, 30)
				await(t, "the row is retracted", func() bool { return m.settled(30) && len(s.taken()) == 2 })
				if replaced {
					stop()
					leadWith(m, s, others)
				}
				others.shown.Store(20)
				m.must(&shard.Reach{}) // any command has it look
				await(t, "the other row is retracted", func() bool {
					return m.settled(30) && slices.ContainsFunc(s.taken(), func(row string) bool { return strings.Contains(row, " y ") })
				})
				if checkOnce(t, s); (m.State().Epoch() > epoch) != replaced {
					t.Errorf("it owned by %v, and owns by %v", epoch, m.State().Epoch())
				}
			})
		}
	}
}
