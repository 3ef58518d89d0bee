package job

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

func jobWith(key, aggregates, rest string) []byte {
	return fmt.Appendf(nil, "{name: a, window: {tumbling: 1m}, sources: [{topic: t, format: json, time: at, key: %s, aggregates: %s}], %s}", key, aggregates, rest)
}

func TestWhatIsKnownToBeATimeGivesAColumnOfTimes(t *testing.T) {
	j, err := LoadJob("job.yaml", jobWith(`{day: 'truncate_time(at, "day")', h: hour(at)}`,
		`{a: min(timestamp(at)), b: 'last(x ? timestamp(y) : null)', c: 'first(timestamp(y) ?? "never")', d: count(timestamp(y)), e: 'argmax(n, timestamp(y))'}`,
		`derive: {f: a, g: 'greatest(f, b, day)', i: 'add_months(day, 1)', k: 'millis(a)', l: 'a + ""'}`))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(lists.Map(append(j.Last().KeyColumns(), j.Last().ValueColumns()...), func(c plan.RowColumn) string { return c.Name + ":" + c.Type.String() }))
	if want := "[day:time h:int a:time b:time c:text d:int e:time f:time g:time i:time k:int l:text]"; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
}
