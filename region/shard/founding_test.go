package shard

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

func unfounded() Config {
	cfg := twoRegions()
	cfg.Format = Unfounded
	return cfg
}

func TestAJobIsNeitherProposedNorAppliedBeforeAShardIsFounded(t *testing.T) {
	var fatal error
	m, err := Open(Options{Config: unfounded(), Store: openStore(t, vfs.NewMem()), Fatal: func(err error) { fatal = err }})
	if err != nil {
		t.Fatal(err)
	}
	defer closeMachine(t, m)
	m.Apply(1, Encode(&Raise{Format: format.Previous - 1}))
	add := &AddGeneration{ID: registry.GenerationOf(1, 1), Name: "count", File: jobFile("{tumbling: 10ms}")}
	if err := m.Validate(add); !errors.Is(err, ErrInvalid) {
		t.Errorf("the job may be proposed: %v", err)
	}
	if m.Apply(2, Encode(add)); !errors.Is(fatal, ErrOlder) || m.AppliedIndex() != 1 {
		t.Errorf("the replica is at index %d, and has stopped for %v", m.AppliedIndex(), fatal)
	}
}

func TestAShardKeepsTheFormatThatItBeganIn(t *testing.T) {
	for begins, want := range map[uint32]uint32{0: format.Newest, format.Previous: format.Previous, Unfounded: Unfounded} {
		cfg, fs := twoRegions(), vfs.NewMem()
		cfg.Format = begins
		m := openMachine(t, cfg, fs)
		m.Apply(1, Encode(&Check{}))
		closeMachine(t, m)
		m = openMachine(t, twoRegions(), fs)
		if got := m.State().Format; got != want {
			t.Errorf("a shard that began in %d is in format %d, want %d", begins, got, want)
		}
		closeMachine(t, m)
	}
}
