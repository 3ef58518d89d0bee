package expr

import (
	"context"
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

	c := &check{job: new(Checker)}
	one, other := c.sharedMatcher(regexp.MustCompile("b")), c.sharedMatcher(regexp.MustCompile("b"))
	for range 100 { // a pool may drop what it is given
		first, _ := one.first("abc")
		if second, _ := other.first("abc"); &first[0] == &second[0] {
			return
		}
	}
	t.Error("each call searches the text again")
}
