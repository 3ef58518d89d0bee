package main

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestJobShowFitsItsWidthUnlessWide(t *testing.T) {
	endpoint := (&fakeNode{}).serve(t)
	narrow, _, _ := watershed(t, "job", "show", "surge", "--output", "table", "--endpoint", endpoint)
	for line := range strings.SplitSeq(string(narrow), "\n") {
		if utf8.RuneCountInString(line) > 100 {
			t.Errorf("too long: %s", line)
		}
	}
	wide, _, _ := watershed(t, "job", "show", "surge", "--wide", "--endpoint", endpoint) // a table, also in a pipe
	golden(t, "show-wide", wide)
}
