package main

import (
	"fmt"
	"regexp"
	"strings"
)

// listed joins names in a sentence.
func listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// lineOfNames returns a line with a label and names, or none without names.
func lineOfNames(label string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{label + ": " + strings.Join(names, ", ")}
}

func plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// oneLine returns an error's text without line breaks.
func oneLine(err error) string {
	return strings.Join(strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' }), "; ")
}

var plainWord = regexp.MustCompile(`^[\w./:=@+-]+$`)

// shellWord quotes a text for a shell, if it needs that.
func shellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// epochText prints an epoch as its counter and its owner's member number.
func epochText(e uint64) string { return fmt.Sprintf("%d@%d", e>>16, e&0xffff) }
