package replica

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/poll"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// An empty member must get a snapshot, since this build may apply the previous release's commands otherwise.
func TestALogOfThePreviousReleaseLosesItsFirstEntry(t *testing.T) {
	r := openIn(t, t.TempDir(), true, format.Previous)
	propose(t, r, &shard.Note{Name: "first"})
	poll.Until(t, time.Minute, "the log to begin after its first entry", func() bool {
		first, _ := r.LogBounds()
		return first == 2
	})
}

func TestARefusedJobStopsTheMachine(t *testing.T) {
	refusal, c := errors.New("refused"), add(t)
	var failures []error
	newMachine := func(check func(uint32, shard.StoredJob) error) machine {
		return machine{alone(t, t.TempDir()).instance.Load().machine, func(err error) { failures = append(failures, err) }, &jobCheck{check: check}}
	}
	refuse := func(uint32, shard.StoredJob) error { return refusal }

	m := newMachine(refuse)
	m.Apply(100, shard.Encode(c))
	if m.Apply(101, shard.Encode(&shard.Note{Name: "later"})); m.State().Index >= 100 {
		t.Errorf("the machine has applied index %d", m.State().Index)
	}

	leader, snapshot := newMachine(nil), filepath.Join(t.TempDir(), "snapshot")
	leader.Apply(100, shard.Encode(c))
	if _, err := leader.Checkpoint(snapshot); err != nil {
		t.Fatal(err)
	}
	if err := newMachine(refuse).Restore(snapshot); err != refusal || !slices.Equal(failures, []error{refusal, refusal}) {
		t.Errorf("the restore has failed with %v, and the machines with %v", err, failures)
	}
}

func TestALateQuarantineLeavesTheRebuiltReplicaAlone(t *testing.T) {
	r := alone(t, t.TempDir())
	old := r.instance.Load()
	d := newDamage(r.o.Dir, shard.ErrDiverged)
	r.damage.Store(d)
	r.renewing.Lock()
	_, err := r.renewLocked("it is being rebuilt", r.drop)
	r.renewing.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	r.quarantine(old, d)
	if stored, err := readDamage(r.o.Dir); r.Damage() != nil || stored != nil || err != nil {
		t.Errorf("it is out for %v, and marked with %v: %v", r.Damage(), stored, err)
	}
}

// A snapshot's tables are hashed late, so only this check keeps damage from reaching a follower.
func TestADamagedTableOfASnapshotFailsItsCheck(t *testing.T) {
	r := alone(t, t.TempDir())
	propose(t, r, add(t))
	g := r.instance.Load().group
	if err := g.Snapshot(); err != nil {
		t.Fatal(err)
	}
	dir, err := g.NewestSnapshot()
	tables, _ := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	var damage error
	var m group.Verifiable = machine{damaged: func(err error) { damage = err }}
	if err := m.VerifyTable(tables[0]); err != nil || damage != nil {
		t.Fatal(err, damage)
	}
	content, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	content[20] ^= 1
	flipped := filepath.Join(t.TempDir(), "1.sst") // the original is linked into the running store
	if err := os.WriteFile(flipped, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := m.VerifyTable(flipped); !keyspace.IsDamage(err) || damage == nil {
		t.Errorf("the check ends with %v, and the replica is told %v", err, damage)
	}
}
