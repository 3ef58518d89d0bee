package replica

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/shard"
)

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
