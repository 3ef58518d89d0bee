package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestDistinctIsRefusedWhereDuplicatesCouldShow(t *testing.T) {
	const file = `name: j
retention: 1d
sources:
  - {as: a, topic: a, format: json, time: ts, distinct: [k, v], key: [k]}
  - {as: b, topic: b, format: json, time: ts, key: [k]}
join: {}
window: {tumbling: 1s}
select: {v: a.v}`
	for _, c := range []struct{ old, with, want string }{
		{"", "", "<nil>"},
		{"[k, v]", "[k]", "lacks the field v"},
		{"[k, v]", "[v]", "lacks the field k"},
		{"[k, v]", "[k, v], distinct_stage: s", "<nil>"},
		{"[k, v]", "[k, v, w], distinct_stage: s", "does not store the rows of the distinct_stage s"},
		{"as: b", "as: b, distinct_stage: s", "keeps its duplicates"},
		{"}\n  - {as: b", ", distinct_stage: s}\n  - {as: b, distinct: [k], distinct_stage: s", "two stages are named"},
		{"[k, v]", "[]", "distinct is empty"},
		{"[k, v]", "[k, v], unique: id", "a source with distinct"},
		{"{}\nwindow: {tumbling: 1s}", "{between: [0s, 1s]}", "a join with a tumbling window"},
	} {
		if _, err := LoadJob("j.yaml", []byte(strings.Replace(file, c.old, c.with, 1))); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %s: got %v, want %s", c.with, err, c.want)
		}
	}
}
