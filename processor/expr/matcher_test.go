package expr

import (
	"context"
	"reflect"
	"regexp"
	"strings"
	"testing"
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
