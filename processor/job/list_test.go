package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/expr"
)

func ids(n int, format string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf(format, 3*i)
	}
	return "[" + strings.Join(list, ", ") + "]"
}

func withWhere(where string) []byte {
	return []byte("name: a\nwindow: {tumbling: 1m}\nsources:\n- {topic: t, format: json, time: at, key: [id], aggregates: {n: count()}, where: '" + where + "'}")
}

func TestALongListIsRead(t *testing.T) {
	for format, member := range map[string]crdt.Value{"%d": crdt.Int(29997), "-%d": crdt.Int(-29997), `"%036d"`: crdt.Text(fmt.Sprintf("%036d", 29997))} {
		j, err := LoadJob("job.yaml", withWhere("id in "+ids(10_000, format)))
		if err != nil {
			t.Fatal(err)
		}
		for v, want := range map[crdt.Value]bool{member: true, crdt.Int(29998): false, crdt.Null(): false} {
			if got, err := j.Last().Inputs[0].Where.Eval(slices.Repeat([]crdt.Value{v}, 2)); err != nil || got.Bool() != want {
				t.Errorf("%v in a list of %s: %v, %v", v, format, got, err)
			}
		}
	}
}

func TestOnlyListsAreFreeOfAnExpressionsLimits(t *testing.T) {
	long.Test(t, "it parses expressions of half a megabyte")
	for where, want := range map[string]string{
		"id in " + ids(expr.MaxListItems+2000, "%d"):          "100000 numbers and texts",
		strings.Repeat("(", 500_000) + "id in [1]":            "at most 64000",
		"id in [" + strings.Repeat("-", 500_000) + "1]":       "at most 64000",
		"id in " + strings.Repeat("[", 500_000):               "at most 64000",
		"id in " + ids(3000, "id+%d"):                         "at most 64000",
		"id" + strings.Repeat("["+ids(900, "%d")+"]", 2) + "": "not supported",
	} {
		if _, err := LoadJob("job.yaml", withWhere(where)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %.300v, want %s", where, err, want)
		}
	}
}

func TestAliasesChangeNoMeaning(t *testing.T) {
	const source = "format: json, time: at, key: [id]"
	plain := mustParse(t, "name: a\nwindow: {tumbling: 1m}\nsources:\n- {topic: t, "+source+", aggregates: {n: count()}}\n- {topic: u, "+source+", aggregates: {m: count()}}")
	aliased := mustParse(t, "name: a\nwindow: {tumbling: 1m}\nsources:\n- &s {topic: t, "+source+", aggregates: {n: count()}}\n- {<<: *s, topic: u, aggregates: {m: count()}}")
	if plain.Meaning() != aliased.Meaning() {
		t.Error("the meanings differ")
	}
}
