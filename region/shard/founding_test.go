package shard

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

func unfounded() Config {
	cfg := twoRegions()
	cfg.Format = Unfounded
	return cfg
}

// foundingLog is how the previous release begins a log. It has the same commands in every format on the way.
func foundingLog() (list []Command) {
	for n := range uint64(19) {
		promise := election.Command{Kind: election.Promise, Epoch: election.EpochOf(n+2, 2)}
		list = append(list, &Raise{Format: uint32(n + 1)}, &Note{Name: "placement", Revision: n, Value: []byte{byte(n)}},
			&ownedlog.Change{Revision: n, Command: promise}, &Reach{Unreachable: []crdt.RegionID{"b"}[:n%2]}, &Hide{}, &Check{})
	}
	return list
}

func TestAReplicaThatReplaysAFoundingHasTheHashChainOfThePreviousRelease(t *testing.T) {
	const released = "ec9b952813a4224f0c4f5f8e869cfb8e" // by release 0.7.0
	for _, restarts := range []bool{false, true} {
		fs := vfs.NewMem()
		m := openMachine(t, unfounded(), fs)
		for i, c := range foundingLog() {
			if m.Apply(uint64(i+1), Encode(c)); restarts && i%20 == 0 {
				closeMachine(t, m)
				m = openMachine(t, unfounded(), fs)
			}
		}
		if st := m.State(); fmt.Sprintf("%x", st.Chain) != released || st.Format != format.Previous {
			t.Errorf("with restarts: %t: the chain is %x in format %d, want %s", restarts, st.Chain, st.Format, released)
		}
		closeMachine(t, m)
	}
}

func TestAJobIsNeitherProposedNorAppliedBeforeAShardIsFounded(t *testing.T) {
	var fatal error
	m, err := Open(Options{Config: unfounded(), Store: openStore(t, vfs.NewMem()), Fatal: func(err error) { fatal = err }})
	if err != nil {
		t.Fatal(err)
	}
	defer closeMachine(t, m)
	m.Apply(1, Encode(&Raise{Format: format.Previous - 1}))
	add := &AddGeneration{ID: catalog.GenerationOf(1, 1), Name: "count", File: jobFile("{tumbling: 10ms}")}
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
