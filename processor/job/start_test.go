package job

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func withStart(ofJob, ofSource string) []byte {
	return []byte("name: a\n" + ofJob + "\nsources:\n  - {topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}, " + ofSource + "}\n" +
		"window: {tumbling: 1m}\n")
}

func TestAStartIsPartOfTheMeaningAndPinnedUnlessItIsEarliest(t *testing.T) {
	meanings := map[[32]byte]int{}
	for i, same := range [][][2]string{
		{{"", ""}, {"start: earliest", ""}, {"", "start: earliest"}},
		{{"start: latest", ""}, {"start: latest", "start: latest"}},
		{{"start: 2026-01-01T00:00:00Z", ""}, {`start: "2026-01-01T01:00:00+01:00"`, `start: "2026-01-01T00:00:00Z"`}},
		{{"start: 2026-01-01T00:01:00Z", ""}},
	} {
		for _, starts := range same {
			j, err := LoadJob("a", withStart(starts[0], starts[1]))
			if err != nil {
				t.Fatal(err)
			}
			if was, known := meanings[j.Meaning()]; known && was != i || !known && len(meanings) != i {
				t.Errorf("%q has a wrong meaning", starts)
			}
			meanings[j.Meaning()] = i
			if slices.Contains(PinsOf(j), Pinned{"start", 1}) != (i > 0) {
				t.Errorf("%q pins %v", starts, PinsOf(j))
			}
			if j.From(5).Meaning() != j.Meaning() || j.From(crdt.MinTime).First().FirstEvent() != crdt.MinTime {
				t.Errorf("%q: From changes the meaning, or leaves the file's start", starts)
			}
		}
	}
}
