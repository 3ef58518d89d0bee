package workflow

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/keyspace/table"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAStartWaitsForTheLastEntryOfEachRegionThatResponds(t *testing.T) {
	entry := &catalog.RegisterTable{Epoch: 1<<16 | 1, Def: table.Def{Name: "t", Type: table.Set, MaxBytes: 1}}
	for name, x := range map[string]struct {
		arrivesAt, silentFrom int // the number of the request; 0 for never
		ahead, silent         []string
	}{
		"the entry arrives":       {arrivesAt: 100},
		"the entry never arrives": {ahead: []string{"b"}},
		"the region is silent":    {silentFrom: 1, silent: []string{"b"}},
		"the region falls silent": {silentFrom: 100, silent: []string{"b"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, other := newWorld(t, "b"), newWorld(t, "b")
			if _, err := other.Propose(t.Context(), 0, entry); err != nil {
				t.Fatal(err)
			}
			last, requests := other.catalog().LastID(), 0
			w.play = func(string, proto.Message) (proto.Message, error) {
				if requests++; requests == x.arrivesAt {
					w.machines = other.machines
				}
				if x.silentFrom > 0 && requests >= x.silentFrom {
					return nil, errSilent
				}
				return &peerv1.SummaryResponse{LastEntry: last[:]}, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			ahead, silent := w.AwaitRecentCatalog(ctx)
			if !slices.Equal(ahead, x.ahead) || !slices.Equal(silent, x.silent) || requests < max(x.arrivesAt, x.silentFrom) {
				t.Errorf("%s: after %d requests, the regions %v are ahead, and %v are silent", name, requests, ahead, silent)
			}
		})
	}
}
