package summary

import (
	"cmp"
	"slices"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// maxGroups bounds the consumer groups that are listed of a region.
const maxGroups = 1000

// groupStates are the states of a consumer group, the worst first.
var groupStates = []string{"untranslated", "stale", "conflict", "current", "local"}

// groupsOf lists the consumer groups of some regions, the worst first.
func groupsOf(regions ...*region) (list []*watershedv1.ConsumerGroup) {
	listed := map[[4]string]bool{} // a former coordinator's last trial has them too
	for _, r := range regions {
		for _, n := range r.nodes {
			for _, g := range n.GetTrial().GetGroups() {
				if key := [...]string{r.name, g.GetOrigin(), g.GetTopic(), g.GetGroup()}; !listed[key] {
					listed[key] = true
					list = append(list, g)
				}
			}
		}
	}
	slices.SortStableFunc(list, func(a, b *watershedv1.ConsumerGroup) int {
		return cmp.Compare(slices.Index(groupStates, a.GetState()), slices.Index(groupStates, b.GetState()))
	})
	return list
}
