package job

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

func jobWith(key, aggregates, rest string) []byte {
	return fmt.Appendf(nil, "{name: a, window: {tumbling: 1m}, sources: [{topic: t, format: json, time: at, key: %s, aggregates: %s}], %s}", key, aggregates, rest)
}

func TestWhatIsKnownToBeATimeGivesAColumnOfTimes(t *testing.T) {
	j, err := Parse("job.yaml", jobWith(`{day: 'truncate_time(at, "day")', h: hour(at)}`,
		`{a: min(timestamp(at)), b: 'last(x ? timestamp(y) : null)', c: 'first(timestamp(y) ?? "never")', d: count(timestamp(y)), e: 'argmax(n, timestamp(y))'}`,
		`derive: {f: a, g: 'greatest(f, b, day)', i: 'add_months(day, 1)', k: 'millis(a)', l: 'a + ""'}`))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(lists.Map(append(j.KeyColumns(), j.ValueColumns()...), func(c plan.RowColumn) string { return c.Name + ":" + c.Type.String() }))
	if want := "[day:time h:int a:time b:time c:text d:int e:time f:time g:time i:time k:int l:text]"; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
}

func TestAJobPinsOnlyWhatItsExpressionsUse(t *testing.T) {
	for _, c := range []struct{ pin, with, without string }{
		{"zones", `derive: {d: 'hour(k, "Asia/Tokyo")'}`, `derive: {d: 'hour(k, "UTC")'}`},
		{"function.trim.more", `derive: {d: 'trim(k, "x")'}`, `derive: {d: trim(k)}`},
		{"function.null", `derive: {d: 'null'}`, `derive: {d: 'k ?? null'}`},
		{"function.matches", `having: k matches "a"`, `having: k contains "a"`},
		{"nulls", `nulls: sql`, ``},
	} {
		var meanings [][32]byte
		for _, rest := range []string{c.with, c.without} {
			j, err := Parse("job.yaml", jobWith("[k]", "{n: count()}", rest))
			if err != nil {
				t.Fatal(err)
			}
			if slices.Contains(j.Builtins(), Pinned{c.pin, newestVersions.of(c.pin)}) != (rest == c.with) {
				t.Errorf("%q pins %v", rest, j.Builtins())
			}
			meanings = append(meanings, j.Meaning())
		}
		if meanings[0] == meanings[1] {
			t.Errorf("%q means what %q does", c.with, c.without)
		}
	}
}

func TestTheWordNullAloneIsNullExceptInARunningJob(t *testing.T) {
	for format, want := range map[uint32]crdt.Value{7: crdt.Text("the key"), 8: crdt.Null()} {
		j, err := ParsePinned("job.yaml", jobWith("[k]", "{n: count()}", "derive: {d: 'null'}"), BuiltinsAt(format))
		if err == nil {
			j, err = ParsePinned("job.yaml", j.File, j.Builtins())
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := j.Derived[0].Program.Eval([]crdt.Value{crdt.Text("the key"), crdt.Int(1)}); got != want {
			t.Errorf("format %d: %s", format, got.AppendJSON(nil))
		}
	}
}
