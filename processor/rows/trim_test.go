package rows

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestOnlyVersionsThatNoLookupCanReadAreHiddenWhereverAWalkBegins(t *testing.T) {
	window := keyspace.Window{Kind: keyspace.Tumbling, Size: 4}
	stage := &plan.Stage{Window: window, Body: &plan.Select{Window: window, Join: &plan.Join{Kind: plan.Lookup}}}
	job := plan.New(plan.Plan{Stages: []*plan.Stage{stage}})
	type version struct{ key, time, class int64 }
	slotOf := func(v version) crdt.Slot {
		return crdt.Slot{Time: VersionsTime, Key: AppendVersionKey(crdt.Int(v.key).AppendKey(nil), v.time), Class: uint16(v.class)}
	}
	some := rapid.Custom(func(t *rapid.T) version {
		return version{rapid.Int64Range(0, 2).Draw(t, "key"), rapid.Int64Range(-6, 9).Draw(t, "time"), rapid.Int64Range(0, 3).Draw(t, "class")}
	})
	rapid.Check(t, func(t *rapid.T) {
		all, horizon := rapid.SliceOfDistinct(some, rapid.ID).Draw(t, "versions"), rapid.Int64Range(-5, 9).Draw(t, "horizon")
		slices.SortFunc(all, func(a, b version) int { return crdt.CompareSlots(slotOf(a), slotOf(b)) })
		event := crdt.Slot{Time: 12, Key: []byte("an event")}
		stored, needed := []crdt.Delta{{Slot: event}}, []crdt.Slot{event}
		for _, v := range all {
			stored = append(stored, crdt.Delta{Slot: slotOf(v)})
			if !slices.ContainsFunc(all, func(o version) bool {
				return o.key == v.key && o.class&Override == 0 && v.time < o.time && o.time <= horizon&^3
			}) {
				needed = append(needed, slotOf(v))
			}
		}
		c := Trimmed(job, horizon, NewSorted(stored))
		for _, from := range []crdt.Slot{slotOf(some.Draw(t, "from")), {}, slotOf(some.Draw(t, "again"))} {
			var got []crdt.Slot
			for ok := c.SeekGE(from); ok; ok = c.Next() {
				got = append(got, c.Slot())
			}
			i, _ := slices.BinarySearchFunc(needed, from, crdt.CompareSlots)
			if !slices.EqualFunc(got, needed[i:], func(a, b crdt.Slot) bool { return crdt.CompareSlots(a, b) == 0 }) || c.Err() != nil {
				t.Fatalf("%d slots, want %d: %v", len(got), len(needed[i:]), c.Err())
			}
		}
	})
}
