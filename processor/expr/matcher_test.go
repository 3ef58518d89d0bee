package expr

import (
	"context"
	"math"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
)

func FuzzASearchThatCanBeInterruptedFindsTheSame(f *testing.F) {
	for _, pattern := range []string{``, `a*`, `^a`, `(?m)^.`, `\b`, `\Ba`, `a*b|a`, `(a)|(é)`, `$`, `\Qa b`, `(?i)A+?`, `[^a]*`} {
		f.Add(pattern, "aab é\na b\xffa", -1)
		f.Add(pattern, "ba", 3)
	}
	f.Fuzz(func(t *testing.T, pattern, text string, limit int) {
		re, problem := Pattern(pattern)
		if problem != nil || text == "" {
			return
		}
		text = strings.Repeat(text, longSearches/len(text)+1)
		m := matcher{re: re, interrupt: t.Context().Err}
		got, ended := m.all(text, limit)
		if want := re.FindAllStringSubmatchIndex(text, limit); !ended || !reflect.DeepEqual(got, want) {
			t.Errorf("%q in %q: %v, %v; want %v", pattern, text, got, ended, want)
		}
	})
}

func TestASearchOfHoursEndsWhenItIsInterrupted(t *testing.T) {
	checks := 0
	m := matcher{re: regexp.MustCompile(`a*b|a`), interrupt: func() error {
		checks++
		if checks >= 10 {
			return context.Canceled
		}
		return nil
	}}
	if _, ended := m.all(strings.Repeat("a", 1<<20), -1); ended || checks != 10 {
		t.Errorf("ended: %v, after %d checks", ended, checks)
	}
}

func TestCallsWithOnePatternShareTheirSearchOfAText(t *testing.T) {
	p, _, err := compile(`extract(t, "(.)=(.)", 2) + extract(t, "(.)=(.)", 1) + (extract(u, "(.)=(.)") ?? "-")`)
	if err != nil {
		t.Fatal(err)
	}
	text := make([]byte, 3) // as a decoder's buffer, it is overwritten
	for _, c := range []struct{ t, u, want string }{{"a=b", "a=b", "baa"}, {"c=d", "", "dc-"}, {"e=f", "x=y", "fex"}, {"e=f", "e=f", "fee"}, {"=g=", "", ""}} {
		copy(text, c.t)
		got, err := p.Eval([]crdt.Value{crdt.Text(unsafe.String(&text[0], len(text))), crdt.Text(c.u)})
		if err != nil || got.IsNull() != (c.want == "") || (!got.IsNull() && got.Text() != c.want) {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}

	// Each search that finds a match allocates it. A pool may drop what it is given, so the least of many runs counts.
	allocations := func(src string) float64 {
		p, _, err := compile(src)
		if err != nil {
			t.Fatal(err)
		}
		records := [][]crdt.Value{{crdt.Text("a=b")}, {crdt.Text("c=d")}}
		least := math.Inf(1)
		for range 200 {
			least = min(least, testing.AllocsPerRun(1, func() {
				_, _ = p.Eval(records[0])
				_, _ = p.Eval(records[1])
			}))
		}
		return least
	}
	one, two := allocations(`extract(t, "(.)=(.)", 1)`), allocations(`extract(t, "(.)=(.)", 1) == extract(t, "(.)=(.)", 2)`)
	if one == 0 || two != one {
		t.Errorf("one call allocates %v times, and two calls %v times", one, two)
	}
}
