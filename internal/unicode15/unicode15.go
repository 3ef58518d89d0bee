// Package unicode15 converts case, quotes text and compiles regular expressions by Unicode 15.0, whichever version Go has.
//
// Rows, keys in sinks and the hash of a job's meaning depend on these operations, and must not differ between two builds.
// Go's tables move to a later version now and then. The package uses them, and undoes what has changed since 15.0.
package unicode15

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

var assigned = rangetable.Assigned("15.0.0")

// Characters that have no other case, and whose category and script have not changed.
const (
	latinLower  = '\u0138'
	greekLower  = '\u03fc'
	ahomMark    = '\U0001171d'
	noCharacter = unicode.MaxRune // it is never assigned
)

// revised maps each character that has since got another case or category to one that still has its properties of 15.0.
var revised = map[rune]rune{
	'\u019b': latinLower, '\u0264': latinLower, '\u0295': latinLower, '\ua7d3': latinLower, '\ua7d5': latinLower,
	'\ufb05': latinLower, '\ufb06': latinLower,
	'\u0390': greekLower, '\u03b0': greekLower, '\u1fd3': greekLower, '\u1fe3': greekLower,
	'\U0001171e': ahomMark,
}

// Lacks reports whether Unicode 15.0 has no such character.
func Lacks(r rune) bool { return r >= utf8.RuneSelf && !unicode.Is(assigned, r) }

// standIn returns a character of which Go's tables say what 15.0 says of r. If that is another one, r has no other case in 15.0.
func standIn(r rune) rune {
	if Lacks(r) {
		return noCharacter
	}
	if other, ok := revised[r]; ok {
		return other
	}
	return r
}

// ToLower is [strings.ToLower].
func ToLower(s string) string {
	if isASCII(s) {
		return strings.ToLower(s)
	}
	return convert(s, unicode.LowerCase)
}

// ToUpper is [strings.ToUpper].
func ToUpper(s string) string {
	if isASCII(s) {
		return strings.ToUpper(s)
	}
	return convert(s, unicode.UpperCase)
}

func convert(s string, toCase int) string {
	return strings.Map(func(r rune) rune {
		if other := unicode.To(toCase, r); other != r && standIn(r) == r {
			return other
		}
		return r
	}, s)
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// IsPrint is [unicode.IsPrint].
func IsPrint(r rune) bool { return unicode.IsPrint(r) && !Lacks(r) }
