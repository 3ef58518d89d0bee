package expr

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// aList is what a function of lists takes. With Null in it, an argument comes as it is.
const aList = Null | List

// maxSteps bounds the items that steps makes.
const maxSteps = 10_000

// Why a function of lists fails.
const (
	noList    = "of what is no list"
	noObject  = "of what is no row or map"
	noMembers = "takes names, which are texts, and values in turn"
	largeList = "makes a list that is too long, or nests too deep"
)

// ofList returns an evaluator that fails unless its first argument is a list.
func ofList(f evaluator) evaluator {
	return func(x, y, z crdt.Value) (crdt.Value, string) {
		if x.Kind() != crdt.KindList {
			return x, noList
		}
		return f(x, y, z)
	}
}

func fnList(x, _, _ crdt.Value) (crdt.Value, string) { return x, "" }

func fnMember(object, name, _ crdt.Value) (crdt.Value, string) {
	if !object.IsObject() {
		return object, noObject
	}
	for own, value := range object.Members() {
		if own == name.Text() {
			return value, ""
		}
	}
	return crdt.Null(), ""
}

func fnObject(list, _, _ crdt.Value) (crdt.Value, string) {
	members := slices.Collect(list.Items())
	for pair := range slices.Chunk(members, 2) {
		if len(pair) < 2 || pair[0].Kind() != crdt.KindText {
			return crdt.Null(), noMembers
		}
	}
	return crdt.ObjectOf(members...), ""
}

func fnMapOf(list, y, z crdt.Value) (crdt.Value, string) {
	object, reason := fnObject(list, y, z)
	return crdt.MapOf(maps.Collect(object.Members())), reason
}

func fnSize(list, _, _ crdt.Value) (crdt.Value, string) {
	var n int64
	for range list.Items() {
		n++
	}
	if list.IsObject() {
		n /= 2
	}
	return crdt.Int(n), ""
}

func fnEntries(object, _, _ crdt.Value) (crdt.Value, string) {
	if !object.IsObject() {
		return object, noObject
	}
	var pairs []crdt.Value
	for name, value := range object.Members() {
		pairs = append(pairs, crdt.ListOf(crdt.Text(name), value))
	}
	return boundedList(crdt.ListOf(pairs...))
}

func fnNumbered(list, _, _ crdt.Value) (crdt.Value, string) {
	var pairs []crdt.Value
	for item := range list.Items() {
		pairs = append(pairs, crdt.ListOf(item, crdt.Int(int64(len(pairs)+1))))
	}
	return boundedList(crdt.ListOf(pairs...))
}

func fnPluck(list, index, _ crdt.Value) (crdt.Value, string) {
	if index.Kind() != crdt.KindInt {
		return index, notWhole
	}
	var items []crdt.Value
	for row := range list.Items() {
		if row.Kind() != crdt.KindList {
			return row, noList
		}
		items = append(items, row.Item(index.Int()))
	}
	return crdt.ListOf(items...), ""
}

func fnSlice(list, first, last crdt.Value) (crdt.Value, string) {
	if first.Kind() != crdt.KindInt || last.Kind() != crdt.KindInt {
		return first, notWhole
	}
	var items []crdt.Value
	var position int64
	for item := range list.Items() {
		if position++; position >= first.Int() && position <= last.Int() {
			items = append(items, item)
		}
	}
	return crdt.ListOf(items...), ""
}

func fnCompact(list, _, _ crdt.Value) (crdt.Value, string) {
	return crdt.ListOf(slices.DeleteFunc(slices.Collect(list.Items()), crdt.Value.IsNull)...), ""
}

func fnWithout(list, x, _ crdt.Value) (crdt.Value, string) {
	switch {
	case list.IsNull():
		return list, ""
	case list.Kind() != crdt.KindList:
		return list, noList
	}
	unwanted := Item(x)
	return crdt.ListOf(slices.DeleteFunc(slices.Collect(list.Items()), func(item crdt.Value) bool { return crdt.Compare(item, unwanted) == 0 })...), ""
}

func fnChain(a, b, _ crdt.Value) (crdt.Value, string) {
	if b.Kind() != crdt.KindList {
		return b, noList
	}
	return boundedList(crdt.ListOf(slices.AppendSeq(slices.Collect(a.Items()), b.Items())...))
}

func fnFlatten(list, _, _ crdt.Value) (crdt.Value, string) {
	var items []crdt.Value
	for inner := range list.Items() {
		switch {
		case inner.Kind() == crdt.KindList:
			items = slices.AppendSeq(items, inner.Items())
		case !inner.IsNull():
			return inner, noList
		}
	}
	return crdt.ListOf(items...), ""
}

// fnAmong returns the items of a list that another one has too. Null equals nothing.
func fnAmong(list, other, _ crdt.Value) (crdt.Value, string) {
	if other.Kind() != crdt.KindList {
		return other, noList
	}
	sorted := slices.SortedFunc(other.Items(), crdt.Compare)
	var items []crdt.Value
	for item := range list.Items() {
		if _, found := slices.BinarySearchFunc(sorted, item, crdt.Compare); found && !item.IsNull() {
			items = append(items, item)
		}
	}
	return crdt.ListOf(items...), ""
}

func fnFirstNull(list, _, _ crdt.Value) (crdt.Value, string) {
	return crdt.Int(int64(slices.IndexFunc(slices.Collect(list.Items()), crdt.Value.IsNull))), ""
}

func fnJoinItems(list, separator, forNull crdt.Value) (crdt.Value, string) {
	var texts []string
	size := 0
	for item := range list.Items() {
		if item = cmp.Or(item, forNull); item.IsNull() {
			continue
		}
		text := plain(item)
		size += len(text) + len(separator.Text())
		if size > MaxValue {
			return crdt.Null(), longerText
		}
		texts = append(texts, text)
	}
	return crdt.Text(strings.Join(texts, separator.Text())), ""
}

func fnSteps(first, last, step crdt.Value) (crdt.Value, string) {
	switch {
	case first.Kind() != crdt.KindInt || last.Kind() != crdt.KindInt || step.Kind() != crdt.KindInt:
		return crdt.Null(), notWhole
	case step.Int() == 0:
		return step, byZero
	case step.Int() < 0:
		return step, negativeCount
	case last.Int() < first.Int():
		return crdt.ListOf(), ""
	}
	count := uint64(last.Int()-first.Int()) / uint64(step.Int())
	if count >= maxSteps {
		return crdt.Null(), largeList
	}
	items := make([]crdt.Value, count+1)
	for i := range items {
		items[i] = crdt.Int(first.Int() + int64(i)*step.Int())
	}
	return crdt.ListOf(items...), ""
}
