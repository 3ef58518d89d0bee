package job

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/plan"
)

const joinOfStages = `name: twice
stages: {x: {sources: [{topic: a, format: json, time: ts}], select: {n: n}}}
sources: [{as: a, stage: x}, {as: b, stage: x}]
join: {between: [0s, 1s]}
select: {n: a.n}
`

func TestOnlyAJobThatIsNoChainNeedsTheFormatOfGraphs(t *testing.T) {
	for file, graph := range map[string]bool{joinOfStages: true, bestCountries: false, intervalJoin: false} {
		j, err := Parse("job.yaml", []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		if pins := slices.Contains(j.Builtins(), Pinned{plan.GraphPin, 1}); pins != graph {
			t.Errorf("%s pins %v", j.Name, j.Builtins())
		}
		if _, err := ParsePinned("job.yaml", j.File, j.Builtins()); err != nil {
			t.Errorf("%s with its own pins: %v", j.Name, err)
		}
		if _, err := ParsePinned("job.yaml", j.File, BuiltinsAt(format.Graphs-1)); (err != nil) != graph {
			t.Errorf("%s in the format before: %v", j.Name, err)
		}
	}
}

func TestTheMeaningHasEachEdgeAndEachSelectOfAUnion(t *testing.T) {
	const file = `name: union
stages:
  x: {sources: [{topic: a, format: json, time: ts}], select: {n: n}}
  y: {sources: [{topic: b, format: json, time: ts}], select: {n: n}}
sources: [{stage: x}, {stage: y}, {stage: x, select: {n: 1}}]
select: {n: n}`
	meanings := map[[32]byte]bool{}
	for _, last := range []string{"x, select: {n: 1", "y, select: {n: 1", "x, select: {n: 2"} {
		j, err := Parse("job.yaml", []byte(strings.Replace(file, "x, select: {n: 1", last, 1)))
		if err != nil || meanings[j.Meaning()] {
			t.Fatalf("%s means nothing new: %v", last, err)
		}
		meanings[j.Meaning()] = true
	}
}
