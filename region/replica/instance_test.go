package replica

import (
	"path/filepath"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard"
)

// Until then a node must be able to go back to an older build.
func TestTheLogHasSegmentsOnlyFromTheirFormatOn(t *testing.T) {
	dir := t.TempDir()
	r := alone(t, dir)
	for want, inForce := range []uint32{format.Segments - 1, format.Segments} {
		propose(t, r, &shard.Raise{Format: inForce})
		propose(t, r, &shard.Note{Name: "large", Value: make([]byte, shard.MaxNote)})
		if segments, _ := filepath.Glob(filepath.Join(dir, "raft", "log", "*.segment")); len(segments) != want {
			t.Errorf("at format %d the segments are %v", inForce, segments)
		}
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
