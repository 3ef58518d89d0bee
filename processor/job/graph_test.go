package job

import (
	"strings"
	"testing"
)

const joinOfStages = `name: twice
stages: {x: {sources: [{topic: a, format: json, time: ts}], select: {n: n}}}
sources: [{as: a, stage: x}, {as: b, stage: x}]
join: {between: [0s, 1s]}
select: {n: a.n}
`

func TestTheMeaningHasEachEdgeAndEachSelectOfAUnion(t *testing.T) {
	const file = `name: union
stages:
  x: {sources: [{topic: a, format: json, time: ts}], select: {n: n}}
  y: {sources: [{topic: b, format: json, time: ts}], select: {n: n}}
sources: [{stage: x}, {stage: y}, {stage: x, select: {n: 1}}]
select: {n: n}`
	meanings := map[[32]byte]bool{}
	for _, last := range []string{"x, select: {n: 1", "y, select: {n: 1", "x, select: {n: 2"} {
		j, err := LoadJob("job.yaml", []byte(strings.Replace(file, "x, select: {n: 1", last, 1)))
		if err != nil || meanings[j.Meaning()] {
			t.Fatalf("%s means nothing new: %v", last, err)
		}
		meanings[j.Meaning()] = true
	}
}
