package unicode15

import (
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Quote is [strconv.Quote].
func Quote(s string) string { return escapeLater(strconv.Quote(s)) }

// Sprintf is [fmt.Sprintf] for formats without %T, %p and *. Its verb %q quotes as Quote does.
func Sprintf(format string, args ...any) string {
	if s := fmt.Sprintf(format, args...); !strings.ContainsFunc(s, Lacks) {
		return s
	}
	wrapped := make([]any, len(args))
	for i, arg := range args {
		wrapped[i] = argument{arg}
	}
	return fmt.Sprintf(format, wrapped...)
}

// argument is a value that Sprintf may quote.
type argument struct{ value any }

// Format implements fmt.Formatter.
func (a argument) Format(f fmt.State, verb rune) {
	s := fmt.Sprintf(fmt.FormatString(f, verb), a.value)
	if verb == 'q' {
		s = escapeLater(s)
	}
	_, _ = io.WriteString(f, s) // fmt writes to memory
}

// escapeLater escapes the characters of a quoted text that are printable only in later versions.
func escapeLater(quoted string) string {
	if !strings.ContainsFunc(quoted, Lacks) {
		return quoted
	}
	var b strings.Builder
	for _, r := range quoted {
		if Lacks(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
