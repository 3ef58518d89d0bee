package group

import (
	"maps"
	"slices"
	"testing"
)

func TestFormatsNamesThoseOfEveryPart(t *testing.T) {
	want := []string{
		"raft archive", "raft connection", "raft log database", "raft log entry", "raft log store", "raft snapshot", "raft stable store",
	}
	if got := slices.Sorted(maps.Keys(Formats())); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
