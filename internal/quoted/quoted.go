// Package quoted spells the quoted texts in stored names and hashes, which every build must find again.
package quoted

import (
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/rangetable"
)

// verbatim has the characters that a stored text may have without an escape. It never changes.
var verbatim = rangetable.Assigned("15.0.0")

// Stable returns what [strconv.Quote] or the verb %q has written, in a form that is the same with every release of Go.
// Those two escape a character until Go's version of Unicode assigns it.
func Stable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.Is(verbatim, r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}
