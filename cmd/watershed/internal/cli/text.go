package cli

import (
	"fmt"
	"regexp"
	"strings"
)

// Listed joins names in a sentence.
func Listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// LineOfNames returns a line with a label and names, or none without names.
func LineOfNames(label string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{label + ": " + strings.Join(names, ", ")}
}

// Plural returns a noun as it stands after the number n.
func Plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// OneLine returns an error's text without line breaks.
func OneLine(err error) string {
	return strings.Join(strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' }), "; ")
}

var plainWord = regexp.MustCompile(`^[\w./:=@+-]+$`)

// ShellWord quotes a text for a shell, if it needs that.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// EpochText prints an epoch as its counter and its owner's member number.
func EpochText(e uint64) string { return fmt.Sprintf("%d@%d", e>>16, e&0xffff) }
