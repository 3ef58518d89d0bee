package lists

import (
	"slices"
	"strconv"
	"testing"
)

func odd(n int) bool { return n%2 == 1 }

func TestListHelpersGiveWhatPlainLoopsWould(t *testing.T) {
	list := []int{2, 3, 4, 5}
	if got := Map(list, strconv.Itoa); !slices.Equal(got, []string{"2", "3", "4", "5"}) {
		t.Errorf("Map: %q", got)
	}
	if got := Filter(list, odd); !slices.Equal(got, []int{3, 5}) || !All(got, odd) {
		t.Errorf("Filter: %v", got)
	}
	if got := Concurrently(list, strconv.Itoa); !slices.Equal(got, Strings(Map(list, strconv.Itoa))) {
		t.Errorf("Concurrently: %q", got)
	}
	if got, ok := Find(list, odd); got != 3 || !ok {
		t.Errorf("Find: %d, %t", got, ok)
	}
	if Count(list, odd) != 2 || All(list, odd) || !slices.Equal(list, []int{2, 3, 4, 5}) {
		t.Errorf("Count: %d, All: %t, and the list is %v", Count(list, odd), All(list, odd), list)
	}
}

func TestAnEmptyListGivesNilAndSatisfiesAll(t *testing.T) {
	none := []int{}
	if _, ok := Find(none, odd); ok || Map(none, odd) != nil || Filter(none, odd) != nil || !All(none, odd) {
		t.Error("an empty list has an element, gives a result that is not nil, or fails All")
	}
}

func TestPagedHasEachElementOnce(t *testing.T) {
	pages := map[string][]int{"": {1, 2}, "2": {3}, "3": {1, 2, 3, 4}} // the last one comes from a server that knows no pages
	got, err := Paged(strconv.Itoa, func(after string) ([]int, bool, error) { return pages[after], after != "3", nil })
	if err != nil || !slices.Equal(got, []int{1, 2, 3, 4}) {
		t.Errorf("%v, %v", got, err)
	}
}
