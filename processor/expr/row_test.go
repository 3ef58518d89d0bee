package expr

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// Derived values could else double a row, or nest it deeper, one after the other.
func TestARowIsBoundedInSizeAndDepth(t *testing.T) {
	k := Checker{}
	scope := Scope{Field: func([]string) (Binding, string) { return Binding{Type: Any | List}, "" }}
	for _, x := range []struct {
		source string
		first  crdt.Value
		steps  int
	}{{"row(x)", crdt.Int(1), maxRowDepth}, {"row(x, x)", crdt.Text(strings.Repeat("x", MaxValue/5)), 2}} {
		parsed, _ := k.Parse(x.source, "a")
		p, problems := k.Check(parsed, Use{Scope: scope, Want: Any | List})
		if problems != nil {
			t.Fatal(problems)
		}
		v, err := x.first, error(nil)
		for step := range x.steps + 1 {
			if v, err = p.Eval([]crdt.Value{v}); errors.Is(err, ErrEval) != (step == x.steps) {
				t.Fatalf("%s, step %d: %v", x.source, step, err)
			}
		}
	}
}

func TestAnIndexDoesNotAllocate(t *testing.T) {
	k := Checker{}
	parsed, _ := k.Parse("x[1]", "a")
	p, problems := k.Check(parsed, Use{Scope: Scope{Field: func([]string) (Binding, string) { return Binding{Type: Any | List}, "" }}, Want: Any | List})
	if problems != nil {
		t.Fatal(problems)
	}
	rec, got := []crdt.Value{crdt.ListOf(crdt.Text("a"), crdt.Int(7))}, crdt.Null()
	if n := testing.AllocsPerRun(10, func() { got, _ = p.Eval(rec) }); n != 0 || got.Int() != 7 {
		t.Errorf("it is %v, with %v allocations", got, n)
	}
}
