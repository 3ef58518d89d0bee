package group

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// damageable is a toy that is told of damage.
type damageable struct {
	*toy
	told atomic.Int32
}

func (d *damageable) Damaged(error) { d.told.Add(1) }

func TestADamagedEntryIsNotApplied(t *testing.T) {
	toy, err := openToy(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	m := &damageable{toy: toy}
	f := &fsm{machine: m, applied: new(appliedIndex), backlog: new(Backlog), due: make(chan struct{}, 1), limitEntries: 100, limitBytes: 1 << 20}
	entry := func(index uint64) *raft.Log {
		data := []byte("command")
		return &raft.Log{Index: index, Term: 1, Data: data, Extensions: appendChecksum(nil, data)}
	}
	if got := f.Apply(entry(1)); got != "applied command" {
		t.Fatal(got)
	}
	if got := f.Apply(&raft.Log{Index: 2, Data: []byte("older")}); got != "applied older" { // of a build without checksums
		t.Fatal(got)
	}
	bad := entry(3)
	bad.Data[2] ^= 1
	for _, e := range []*raft.Log{bad, entry(4)} {
		if err, ok := f.Apply(e).(error); !ok || !errors.Is(err, ErrCorrupt) {
			t.Fatalf("entry %d: %v", e.Index, err)
		}
	}
	if m.AppliedIndex() != 2 || f.applied.get() != 2 || m.told.Load() != 1 {
		t.Fatalf("applied %d, position %d, told %d times", m.AppliedIndex(), f.applied.get(), m.told.Load())
	}
}
