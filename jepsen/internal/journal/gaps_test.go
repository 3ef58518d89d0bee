package journal

import (
	"slices"
	"testing"
)

func TestAGapLastsFromTheFirstWaitToTheNextSuccess(t *testing.T) {
	ops := []Op{
		{"a", 0, 1, OK}, {"b", 0, 9, OK}, {"a", 5, 10, Failed}, {"a", 11, 20, Unknown}, {"a", 21, 22, OK},
		{"a", 3, 24, Failed}, // it began before the last success
		{"c", 50, 51, OK}, {"a", 25, 30, Failed},
	}
	if got, want := Gaps(ops, 2), []Gap{{"a", 5, 22}, {"b", 0, 9}, {"a", 22, 30}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
