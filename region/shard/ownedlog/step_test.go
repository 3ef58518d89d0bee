package ownedlog

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/shardtest"
)

// region has the log of a region beside what was written of it.
type region struct {
	*shardtest.Shard
	state State
	home  Home
}

// founder is the first of two regions, and owns the shard.
func founder(t *testing.T) *region {
	rec := Found("a", []crdt.RegionID{"a", "b"}, true)
	return &region{shardtest.New(t), State{Record: rec, Incarnation: rec.Self}, Home{Region: "a"}}
}

// apply applies a command, which must be refused as is said, "" for not at all. What was written must make the same State again.
func apply[C any](r *region, want string, command func(*Step, C), c C) *Step {
	r.T.Helper()
	r.Ended = ""
	s := r.state.Step(r, r.home)
	command(s, c)
	if !strings.HasPrefix(r.Ended, want) || want == "" && r.Ended != "" {
		r.T.Errorf("%T: %s, want %q", c, r.Ended, want)
	}
	if raw, ok := r.Get(Key()); ok {
		var stored State
		in := &catalog.Reader{Reader: wire.Reader{B: raw}}
		if stored.Read(in); in.Done() != nil || !reflect.DeepEqual(stored, s.State) {
			r.T.Errorf("%T: stored is %+v, want %+v: %v", c, stored, s.State, in.Err)
		}
	}
	r.state = s.State
	return s
}

// put is a change that appends one operation at the log's end.
func put(o State, key string) *Change {
	op := ownedtable.Op{Kind: ownedtable.Put, Time: 1000, ID: ownedtable.ID{Session: ownedtable.Session{Born: 1000, Nonce: 1}, Sequence: uint64(o.Record.Last)}, Key: []byte(key)}
	w := election.Write{Epoch: o.Record.Promised, Prev: o.Record.LastID(), Last: o.Record.Last + 1}
	return &Change{o.Revision, election.Command{Kind: election.Append, Write: w}, [][]byte{op.Append(nil)}}
}

// At any other revision it is refused, and leaves nothing.
func TestAChangeMadeForAnotherRevisionIsRefusedAndLeavesNothing(t *testing.T) {
	r := founder(t)
	first, second := put(r.state, "k"), put(r.state, "l")
	if s := apply(r, "", (*Step).Change, first); len(s.Answers) != 1 || s.Revision != 1 || s.Record.Last != first.Command.Write.Last {
		t.Errorf("%+v", s)
	}
	before := maps.Clone(r.Values)
	apply(r, "the record of ownership has revision 1, not 0", (*Step).Change, second)
	if !maps.Equal(before, r.Values) {
		t.Error("a change that was refused has left something")
	}
}

// TestAWitnessHoldsNoEntries: but the record of them.
func TestAWitnessHoldsNoEntries(t *testing.T) {
	r := founder(t)
	r.home.Witness = true
	if s := apply(r, "", (*Step).Change, put(r.state, "k")); len(s.Answers) > 0 {
		t.Errorf("%d answers", len(s.Answers))
	}
	if keys := slices.Collect(maps.Keys(r.Values)); !slices.Equal(keys, []string{string(Key())}) {
		t.Errorf("stored: %q", keys)
	}
}

// What nobody confirmed leaves its log for the ledger, and nothing new comes.
func TestARemovedRegionMovesUnconfirmedEntriesToTheLedger(t *testing.T) {
	r := founder(t)
	apply(r, "", (*Step).Change, put(r.state, "k"))
	r.home.Removed = true
	apply(r, "the region was removed", (*Step).Change, put(r.state, "l"))
	apply(r, "there are other regions", (*Step).Rejoin, &Rejoin{r.state.Revision, 5, 5, true})
	if s := apply(r, "", (*Step).Yield, election.EpochOf(2, 2)); s.Record.Last != 1 || !s.Whole {
		t.Errorf("%+v", s.Record)
	}
	if s := apply(r, "", (*Step).Yield, election.EpochOf(2, 2)); s.Whole || s.Revision != 2 {
		t.Errorf("yielding again changes revision %d", s.Revision)
	}
}

// TestTheOnlyRegionOwnsTheShardAtOnce: with an epoch above all that others may have had since, where there were others.
func TestTheOnlyRegionOwnsTheShardAtOnce(t *testing.T) {
	for alone, least := range map[bool]uint64{true: 2, false: 5 * lostEpochs} {
		r := founder(t)
		r.home.Alone = alone
		apply(r, "it is member 1", (*Step).Rejoin, &Rejoin{0, 1, 1, true})
		if s := apply(r, "", (*Step).Rejoin, &Rejoin{0, 5, 5, true}); !s.Record.Owns() || s.Record.Promised.Counter() != least || s.Incarnation != 5 {
			t.Errorf("%+v, want epoch %d", s.State, least)
		}
	}
}
