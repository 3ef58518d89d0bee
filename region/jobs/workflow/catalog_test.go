package workflow

import (
	"context"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/keyspace/table"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestARegionWithAnotherOwnersEntryLacksThisOne(t *testing.T) {
	w := newWorld(t, "b")
	if _, err := w.Propose(t.Context(), 0, &catalog.RegisterTable{Epoch: 1<<16 | 1, Def: table.Def{Name: "t", Type: table.Set, MaxBytes: 1}}); err != nil {
		t.Fatal(err)
	}
	epoch, at := w.catalog().Last()
	for name, x := range map[string]struct {
		epoch, position uint64
		has             bool
	}{
		"behind": {epoch, at - 1, false}, "level": {epoch, at, true}, "ahead": {epoch, at + 1, true},
		"of a successor": {epoch + 1<<16, at, false}, "ahead, of a successor": {epoch + 1<<16, at + 1, false},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		w.play = func(string, proto.Message) (proto.Message, error) {
			cancel() // its first answer decides
			return &peerv1.SummaryResponse{RegistryEpoch: x.epoch, Registry: x.position}, nil
		}
		if got := w.awaitOther(ctx, "b", at); got != x.has || at == 0 {
			t.Errorf("a region that is %s has entry %d: %v", name, at, got)
		}
	}
}

func TestAnEntryThatIsTakenBackDuringTheWaitIsInNoRegion(t *testing.T) {
	w := newWorld(t, "b")
	if _, err := w.Propose(t.Context(), 0, &catalog.RegisterTable{Epoch: 2<<16 | 2, Def: table.Def{Name: "t", Type: table.Set, MaxBytes: 1}}); err != nil {
		t.Fatal(err)
	}
	deposed := newWorld(t, "b")
	if _, err := deposed.Propose(t.Context(), 0, &catalog.RegisterTable{Epoch: 1<<16 | 1, Def: table.Def{Name: "u", Type: table.Set, MaxBytes: 1}}); err != nil {
		t.Fatal(err)
	}
	done, missing := deposed.AwaitEntry(t.Context(), func(r *catalog.Catalog) uint64 {
		deposed.machines = w.machines // the successor's catalog arrives
		return r.Position()
	})
	if len(done) != 0 || len(missing) != 2 {
		t.Errorf("the entry is said to be in %v, and not in %v", done, missing)
	}
}
