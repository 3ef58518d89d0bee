package job

import (
	"strings"
	"testing"
)

const rangeFile = `name: j
retention: forever
stages:
  s: {sources: [{topic: t, format: json, time: ts}], select: {x: x, y: y}}
sources: [{as: a, stage: s}, {as: b, stage: s}]
join: {range: {of: a.x, from: b.y}}
window: {global: true}
select: {x: a.x}`

func TestARangeThatCannotBeSortedForIsRejected(t *testing.T) {
	for _, c := range []struct{ old, with, want string }{
		{", from: b.y", "", "has no bound"},
		{"b.y", "a.y", "the same source"},
		{"b.y", "a.y + b.y", "exactly one source"},
		{"b.y", "b.y, above: b.x", "either from or above"},
		{"b.y", "b.window_end", "is a time"},
		{"format: json", "format: csv", "has no type"},
		{"b, stage: s", "b, topic: t, format: json, time: ts", "a source is a topic"},
		{"global: true", "tumbling: 1h", "only for a global join"},
	} {
		if _, err := LoadJob("j.yaml", []byte(strings.Replace(rangeFile, c.old, c.with, 1))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q the error is %v, want %q", c.with, err, c.want)
		}
	}
}

func TestARangeIsPartOfTheMeaning(t *testing.T) {
	seen := map[[32]byte]bool{}
	for _, bounds := range []string{"from: b.y", "from: b.x", "above: b.y", "to: b.y", "below: b.y", "from: b.y, single: true"} {
		j, err := LoadJob("j.yaml", []byte(strings.Replace(rangeFile, "from: b.y", bounds, 1)))
		if err == nil {
			j, err = Load("j.yaml", j.File, PinsOf(j))
		}
		if err != nil || seen[j.Meaning()] {
			t.Fatalf("%s has the meaning of another range, or fails: %v", bounds, err)
		}
		seen[j.Meaning()] = true
	}
}
