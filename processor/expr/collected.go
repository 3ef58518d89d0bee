package expr

import "github.com/watershed-db/watershed/crdt"

// fnUncut fails for a list that has fewer items than it should, so that no result is computed from a part of them.
func fnUncut(list, count, _ crdt.Value) (crdt.Value, string) {
	if list.Kind() != crdt.KindList {
		return list, otherForm
	}
	missing, _ := integer(count)
	for range list.Items() {
		missing--
	}
	if missing > 0 {
		return list, cutAggregate
	}
	return list, ""
}

func fnDeduplicate(list, _, _ crdt.Value) (crdt.Value, string) {
	if list.Kind() != crdt.KindList {
		return list, otherForm
	}
	var items []crdt.Value
	seen := map[crdt.Value]bool{}
	for item := range list.Items() {
		if key := item.Canonical(); !seen[key] {
			seen[key] = true
			items = append(items, item)
		}
	}
	return crdt.ListOf(items...), ""
}

// fnNullsLast puts before each item whether it is null, also in the lists within. The result nests no deeper than the list.
func fnNullsLast(list, _, _ crdt.Value) (crdt.Value, string) {
	if list.Kind() != crdt.KindList {
		return list, otherForm
	}
	var items []crdt.Value
	for item := range list.Items() {
		if item.Kind() == crdt.KindList {
			item, _ = fnNullsLast(item, item, item)
		}
		items = append(items, crdt.Bool(item.IsNull()), item)
	}
	return crdt.ListOf(items...), ""
}
