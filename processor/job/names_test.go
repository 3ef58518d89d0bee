package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAValueHasAPrefixOnlyWhereRowsNeedItsName(t *testing.T) {
	const (
		source  = "topic: t, format: json, time: ts"
		counts  = "{name: j, window: {tumbling: 1m}, sources: [{" + source + ", key: [k], aggregates: {%s}}], %s}"
		webhook = "emit: {sinks: [{webhook: {target: hook}}]}"
	)
	for file, want := range map[string][]string{
		fmt.Sprintf(counts, "'a b': count(), row: count(), shard: count(), epoch: count()", ""): {"a b", "row", "shard", "epoch"},
		fmt.Sprintf(counts, "key: count(), the_key: count()", "derive: {revision: key + 1}"):    {"the_key_2", "the_key", "the_revision"},
		fmt.Sprintf(counts, "epoch: count(), complete: count()", "show: [epoch], "+webhook):     {"the_epoch"},
		"{name: j, sources: [{" + source + "}], select: {row: a, größe: b}, keep_order: [row]}": {"the_row", "größe"},
	} {
		p, err := LoadEither("j.yaml", []byte(file))
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		values := p.Last().ValueColumns()
		if got := lists.Map(values, func(c plan.RowColumn) string { return c.Name }); !slices.Equal(got, want) {
			t.Errorf("%s: the members are %q, want %q", file, got, want)
		}
		for _, c := range values {
			if name := p.Last().NameOf(c); !strings.Contains(file, name+": ") && !strings.Contains(file, "'"+name+"'") {
				t.Errorf("%s: readers know %s as %s", file, c.Name, name)
			}
		}
	}
}
