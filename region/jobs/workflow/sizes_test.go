package workflow

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestALongListOfConflictsIsCutAndSaysSo(t *testing.T) {
	one := []*watershedv1.Conflict{{Key: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: strings.Repeat("k", 16<<10)}}}}
	if out := cutConflicts(&watershedv1.ConflictsResponse{Conflicts: slices.Repeat(one, 1000)}); len(out.Conflicts) != 1000 || out.More {
		t.Errorf("of a list that fits, %d conflicts are left; more: %t", len(out.Conflicts), out.More)
	}
	out := cutConflicts(&watershedv1.ConflictsResponse{Conflicts: slices.Repeat(one, 2000)})
	if n := proto.Size(out); n > router.MaxMessage || len(out.Conflicts) < 1000 || !out.More {
		t.Errorf("%d conflicts of %d bytes are left; more: %t", len(out.Conflicts), n, out.More)
	}
}

func TestASealThatShardsCouldNotBeToldIsRefused(t *testing.T) {
	seal := []catalog.Seal{{Ends: make([]catalog.SealedAt, 1000)}}
	fit := maxSealBytes / len(seal[0].AppendTo(nil))
	if err := roomForSeal(slices.Repeat(seal, fit)); err != nil {
		t.Error(err)
	}
	if err := roomForSeal(slices.Repeat(seal, fit+1)); err == nil || !strings.Contains(err.Error(), "14 MiB") {
		t.Errorf("beyond the limit: %v", err)
	}
}
