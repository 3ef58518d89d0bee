package expr

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// anyLength stands for a length without a bound. Sums and products of it stay within an int64.
const anyLength int64 = 1 << 40

// landmark is a text that every match of a regular expression has, at most lead bytes after its start. Package regexp tries each position
// unless the pattern begins with a text, and finding the landmark first is many times faster. The zero landmark skips nothing.
type landmark struct {
	text string
	lead int64
}

func landmarkOf(re *regexp.Regexp) (l landmark) {
	if re == nil {
		return l
	}
	tree, err := syntax.Parse(re.String(), syntax.Perl)
	if err != nil || !l.find(tree) {
		return landmark{}
	}
	return l
}

// find looks for the first text that a part of a pattern requires. Without one, it adds the part's greatest length to lead.
func (l *landmark) find(re *syntax.Regexp) bool {
	switch {
	case re.Op == syntax.OpConcat || re.Op == syntax.OpCapture:
		return slices.ContainsFunc(re.Sub, l.find)
	case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase == 0 && !slices.Contains(re.Rune, utf8.RuneError): // that matches any wrong byte
		l.text = string(re.Rune)
		return true
	}
	l.lead += longestMatch(re)
	return false
}

// longestMatch returns a bound on the bytes that a part of a pattern matches, at most anyLength.
func longestMatch(re *syntax.Regexp) (n int64) {
	for _, sub := range re.Sub {
		n += longestMatch(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		n = utf8.UTFMax * int64(len(re.Rune))
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		n = utf8.UTFMax
	case syntax.OpStar, syntax.OpPlus:
		n = anyLength
	case syntax.OpRepeat:
		if n *= int64(re.Max); re.Max < 0 {
			n = anyLength
		}
	}
	return min(n, anyLength)
}

// skip returns the end of s that has the same first match, or false if s has none. It keeps a character before the earliest start of a
// match, so that ^ and \b see what they would in s.
func (l landmark) skip(s string) (string, bool) {
	at := strings.Index(s, l.text)
	from := max(int64(at)-l.lead-1, 0)
	for from > 0 && !utf8.RuneStart(s[from]) {
		from--
	}
	return s[from:], at >= 0
}
