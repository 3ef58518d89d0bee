package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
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

func TestALongListIsReadAndPinned(t *testing.T) {
	for format, member := range map[string]crdt.Value{"%d": crdt.Int(29997), "-%d": crdt.Int(-29997), `"%036d"`: crdt.Text(fmt.Sprintf("%036d", 29997))} {
		j, err := Parse("job.yaml", withWhere("id in "+ids(10_000, format)))
		if err != nil {
			t.Fatal(err)
		}
		for v, want := range map[crdt.Value]bool{member: true, crdt.Int(29998): false, crdt.Null(): false} {
			if got, err := j.Inputs[0].Where.Eval(slices.Repeat([]crdt.Value{v}, 2)); err != nil || got.Bool() != want {
				t.Errorf("%v in a list of %s: %v, %v", v, format, got, err)
			}
		}
		if !slices.Contains(j.Builtins(), Pinned{listsPin, 1}) {
			t.Errorf("an older build would be given a long list of %s", format)
		}
	}
	if j := mustParse(t, string(withWhere("id in "+ids(100, "%d")))); slices.Contains(j.Builtins(), Pinned{listsPin, 1}) {
		t.Error("a list that every build reads needs a newer format")
	}
}

func TestOnlyListsAreFreeOfAnExpressionsLimits(t *testing.T) {
	for where, want := range map[string]string{
		"id in " + ids(MaxListItems+maxParts, "%d"):           "100000 numbers and texts",
		strings.Repeat("(", 500_000) + "id in [1]":            "at most 4096",
		"id in [" + strings.Repeat("-", 500_000) + "1]":       "at most 4096",
		"id in " + strings.Repeat("[", 500_000):               "at most 4096",
		"id in " + ids(3000, "id+%d"):                         "at most 4096",
		"id" + strings.Repeat("["+ids(900, "%d")+"]", 2) + "": "not supported",
	} {
		if _, err := Parse("job.yaml", withWhere(where)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %.300v, want %s", where, err, want)
		}
	}
}

func TestASortedListAnswersAsAChainDoes(t *testing.T) {
	var items []evalFn
	for _, v := range []crdt.Value{crdt.Int(7), crdt.Float(2.5), crdt.Float(3), crdt.Text("x"), crdt.Text("12"), crdt.Text("true"), crdt.Int(1<<53 + 1)} {
		items = append(items, constant(v, anyType, "").eval)
	}
	x := func(rec []crdt.Value) (crdt.Value, error) { return rec[0], nil }
	for _, v := range []crdt.Value{crdt.Null(), crdt.Bool(true), crdt.Int(3), crdt.Int(12), crdt.Float(7), crdt.Float(1 << 53), crdt.Text("7"), crdt.Text("x"),
		crdt.Raw("007"), crdt.Raw("2.50"), crdt.Raw("12"), crdt.Raw("012"), crdt.Raw("true"), crdt.Raw("y"), crdt.Raw("")} {
		for _, equal := range []func(x, y crdt.Value) bool{equal, equalSpelled} {
			want, _ := inTurn(x, items, equal)([]crdt.Value{v})
			if got, _ := inSorted(x, items)([]crdt.Value{v}); got != want {
				t.Errorf("%v: %v, want %v", v, got, want)
			}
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
	if pin := (Pinned{aliasesPin, 1}); slices.Contains(plain.Builtins(), pin) || !slices.Contains(aliased.Builtins(), pin) || !pin.KeepsResults() {
		t.Errorf("the pins are %v and %v", plain.Builtins(), aliased.Builtins())
	}
}
