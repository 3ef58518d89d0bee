// Package lists has the loops over slices that package slices lacks. No function changes its argument. They call a function for
// each element, so code that runs for each record keeps its own loops.
package lists

import (
	"cmp"
	"slices"
	"sort"
	"sync"
)

// SortedKeys returns a map's keys in ascending order, or nil for an empty map. With slices.Sorted, each package that calls it would
// compile a whole sort for each type of key.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) (keys []K) {
	for key := range m {
		keys = append(keys, key)
	}
	sort.Slice(keys, func(i, j int) bool { return keys[i] < keys[j] })
	return keys
}

// Map returns what f makes of each element, in order, or nil for an empty list.
func Map[E, T any](list []E, f func(E) T) []T {
	out := slices.Grow([]T(nil), len(list))
	for _, e := range list {
		out = append(out, f(e))
	}
	return out
}

// Filter returns the elements that match, in order, or nil if there are none.
func Filter[E any](list []E, match func(E) bool) (out []E) {
	for _, e := range list {
		if match(e) {
			out = append(out, e)
		}
	}
	return out
}

// Partition returns the elements that don't match, and those that do.
func Partition[E any](list []E, match func(E) bool) (rest, matching []E) {
	for _, e := range list {
		if match(e) {
			matching = append(matching, e)
		} else {
			rest = append(rest, e)
		}
	}
	return rest, matching
}

// Find returns the first element that matches, or the zero value and false.
func Find[E any](list []E, match func(E) bool) (found E, ok bool) {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i], true
	}
	return found, false
}

// Count returns the number of elements that match.
func Count[E any](list []E, match func(E) bool) (n int) {
	for _, e := range list {
		if match(e) {
			n++
		}
	}
	return n
}

// All reports whether every element matches. It is true of an empty list.
func All[E any](list []E, match func(E) bool) bool {
	return !slices.ContainsFunc(list, func(e E) bool { return !match(e) })
}

// Strings converts a list of names, such as those of regions, to strings.
func Strings[S ~string](list []S) []string { return Map(list, func(s S) string { return string(s) }) }

// Concurrently is Map with a goroutine for each element. It returns when all have.
func Concurrently[E, T any](list []E, f func(E) T) []T {
	out := make([]T, len(list))
	var running sync.WaitGroup
	for i, e := range list {
		running.Go(func() { out[i] = f(e) })
	}
	running.Wait()
	return out
}

// Paged gathers a list that comes in pages, in order of names. ask gets the last name so far, or "" at first. A page may repeat
// what came before, as that of a server does which knows no pages.
func Paged[E any](name func(E) string, ask func(after string) (page []E, more bool, err error)) (all []E, err error) {
	for after := ""; ; after = name(all[len(all)-1]) {
		page, more, err := ask(after)
		if err != nil {
			return nil, err
		}
		if after != "" {
			page = Filter(page, func(e E) bool { return name(e) > after })
		}
		if all = append(all, page...); !more || len(page) == 0 {
			return all, nil
		}
	}
}
