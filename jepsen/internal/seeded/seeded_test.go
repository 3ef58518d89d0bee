package seeded

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestAChangeAppliesWhereItsLinesStandOnce(t *testing.T) {
	for change, want := range map[string]string{
		"  b()\n- a()\n+ c()": "a() b() // why c()",
		"+ c()\n  b()":        "a() c() b() // why a()",
		"+ c()":               "a() b() // why a() c()",
		"- a()":               "p/mutants.overlay:3: p/p.go has these lines 2 times",
		"- d()":               "0 times",
	} {
		tree := fstest.MapFS{
			"p/p.go":        {Data: []byte("package p\n\ta()\n\tb() // why\n\n\ta()\n")},
			"p/" + FileName: {Data: []byte("bug 1 slip TestSlip\nfile p.go\n" + change)},
		}
		set, err := Load(tree)
		if err != nil || set.Bugs[0] != (Bug{"1", "slip", "p", "TestSlip", "p"}) {
			t.Fatal(set, err)
		}
		got, err := set.Patches[0].Apply(tree)
		if err != nil {
			got = err.Error()
		}
		if got = strings.Join(strings.Fields(got), " "); !strings.Contains(got, want) {
			t.Errorf("%q gives %q; want %q", change, got, want)
		}
	}
}

func TestAChangeThatLagsBehindTheCodeIsRefused(t *testing.T) {
	code := []string{"package p", "if k.Old && k.New {"}
	h := hunk{lines: []string{"- " + code[1], `+ if k.Old || mutant.On("slip") {`}}
	if err := h.apply(code, make([]string, len(code))); err == nil || !strings.Contains(err.Error(), "would lose .New") {
		t.Errorf("the error is %v", err)
	}
}
