package service

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// regionalOf returns where an entry's job runs, or nil if it is global. first is shard 0's state, which may lack the generation.
func regionalOf(first *shard.State, e catalog.Entry) *watershedv1.Regional {
	switch g := first.Generation(e.Generation); {
	case g.Regional():
		return &watershedv1.Regional{Regions: lists.Strings(g.Plan.Scope.Regions), Elsewhere: g.Dormant()}
	case job.PinsAScope(e.Pinned):
		return &watershedv1.Regional{}
	}
	return nil
}

// lostHomes warns of those of a regional job's regions that can't be reached. No stall tells of them, since nobody waits for them.
func lostHomes(homes, unreachable []crdt.RegionID) (warnings []string) {
	if len(homes) == 0 {
		return []string{"it runs nowhere, since its regions were removed: delete it, or give it other regions"}
	}
	for _, home := range homes {
		if slices.Contains(unreachable, home) {
			warnings = append(warnings, fmt.Sprintf("region %s can't be reached, and no other region has its part of the job or takes it over", home))
		}
	}
	return warnings
}
