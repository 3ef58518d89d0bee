package expr

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
)

// Bounds of patterns. Matching takes time in proportion to the text's length times the pattern's size. regexp_replace may take that
// for each match.
const (
	MaxPattern     = 1024 // bytes
	MaxPatternSize = 2000 // characters and operators of a regular expression, with its counted repetitions written out
	MaxPatterns    = 256  // regular expressions of one Checker
)

const somePattern = "a regular expression of RE2 in quotes, which has no back references and no lookaround"

// Pattern compiles a regular expression that is within the bounds, or returns what is wrong with it.
func Pattern(source string) (*regexp.Regexp, *Problem) {
	large := len(source) > MaxPattern
	if !large {
		tree, err := syntax.Parse(source, syntax.Perl)
		large = err == nil && sizeOf(tree) > MaxPatternSize
	}
	if large {
		return nil, &Problem{At: Whole, What: "the regular expression is too large",
			Expected: fmt.Sprintf("at most %d bytes, and %d parts with its repetitions written out", MaxPattern, MaxPatternSize)}
	}
	re, err := regexp.Compile(source)
	if err != nil {
		return nil, &Problem{At: Whole, What: strict.Shorten(strings.TrimPrefix(err.Error(), "error parsing regexp: ")), Expected: somePattern}
	}
	return re, nil
}

// pattern compiles the second argument of a call. It returns nil when it has reported a problem.
func (c *check) pattern(call *Node) *regexp.Regexp {
	v, ok := c.literal(call, 1, crdt.KindText, somePattern)
	if !ok {
		return nil
	}
	at := call.Args[1].At
	c.job.patterns++
	if c.job.patterns > MaxPatterns {
		c.fail(at, fmt.Sprintf("at most %d", MaxPatterns), "too many regular expressions")
		return nil
	}
	re, problem := Pattern(v.Text())
	if problem != nil {
		c.fail(at, problem.Expected, "%s", problem.What)
	}
	return re
}

// sizeOf counts without compiling, which would write the repetitions out.
func sizeOf(re *syntax.Regexp) int {
	size := 0
	for _, sub := range re.Sub {
		size += sizeOf(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpRepeat:
		return size * max(re.Min, re.Max, 1)
	}
	return size + 1
}

func prepareMatches(c *check, call *Node) evaluator {
	re := c.pattern(call)
	mark := landmarkOf(re)
	m := c.matcher(re)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		s, ok := mark.skip(x.Text())
		if !ok {
			return crdt.Bool(false), ""
		}
		matches, ended := m.matches(s)
		if !ended {
			return x, interrupted
		}
		return crdt.Bool(matches), ""
	}
}

func prepareExtract(c *check, call *Node) evaluator {
	re := c.pattern(call)
	if re == nil {
		return nil
	}
	group, groups := min(re.NumSubexp(), 1), fmt.Sprintf("a group from 0 to %d", re.NumSubexp())
	if v, ok := c.literal(call, 2, crdt.KindInt, groups); ok {
		if group = int(v.Int()); group < 0 || group > re.NumSubexp() {
			c.fail(call.Args[2].At, groups, "the regular expression has no group %d", group)
		}
	}
	mark := landmarkOf(re)
	m := c.sharedMatcher(re)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		s, ok := mark.skip(x.Text())
		if !ok {
			return crdt.Null(), ""
		}
		match, ended := m.first(s)
		if !ended {
			return x, interrupted
		}
		if match == nil || match[2*group] < 0 {
			return crdt.Null(), ""
		}
		return crdt.Text(s[match[2*group]:match[2*group+1]]), ""
	}
}

func prepareExtractAll(c *check, call *Node) evaluator {
	re := c.pattern(call)
	most, ok := c.literal(call, 2, crdt.KindInt, "the greatest number of matches")
	if re == nil {
		return nil
	}
	// Each group of a match takes memory, even if it is empty.
	tooMany := maxText / (re.NumSubexp() + 1)
	limit := tooMany
	if ok && most.Int() >= 0 {
		limit = int(min(most.Int(), int64(tooMany)))
	}
	m := c.matcher(re)
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		matches, ended := m.all(x.Text(), limit)
		if !ended {
			return x, interrupted
		}
		all, size := make([]crdt.Value, len(matches)), 0
		for i, match := range matches {
			all[i] = groupsOf(x.Text(), match)
			if size += len(all[i].Text()); size > maxText || len(matches) == tooMany {
				return x, largeList
			}
		}
		return crdt.ListOf(all...), ""
	}
}

// groupsOf lists the groups of a match, or the match itself if its pattern has none.
func groupsOf(s string, match []int) crdt.Value {
	if len(match) > 2 {
		match = match[2:]
	}
	groups := make([]crdt.Value, len(match)/2)
	for i := range groups {
		if match[2*i] >= 0 {
			groups[i] = crdt.Text(s[match[2*i]:match[2*i+1]])
		}
	}
	return crdt.ListOf(groups...)
}

// piece is a part of a replacement: a text, then a group if that is not negative.
type piece struct {
	text  string
	group int
}

// piecesOf reads a replacement, in which $0 to $9 stand for groups and $$ for $. It reports whether all else is text.
func piecesOf(s string, groups int) (pieces []piece, ok bool) {
	for {
		text, rest, found := strings.Cut(s, "$")
		switch {
		case !found:
			return append(pieces, piece{text, -1}), true
		case strings.HasPrefix(rest, "$"):
			pieces = append(pieces, piece{text + "$", -1})
		case rest != "" && int(rest[0]-'0') <= min(groups, 9):
			pieces = append(pieces, piece{text, int(rest[0] - '0')})
		default:
			return nil, false
		}
		s = rest[1:]
	}
}

func prepareRegexpReplace(c *check, call *Node) evaluator {
	re := c.pattern(call)
	with, ok := c.literal(call, 2, crdt.KindText, "a text in quotes")
	if re == nil || !ok {
		return nil
	}
	pieces, ok := piecesOf(with.Text(), re.NumSubexp())
	if !ok {
		c.fail(call.Args[2].At, fmt.Sprintf("$0 to $%d for a group, and $$ for $", min(re.NumSubexp(), 9)), "the replacement names no group of the regular expression")
	}
	m := c.matcher(re)
	limit := -1
	if v, ok := c.literal(call, 3, crdt.KindInt, "the number of matches to replace"); ok {
		limit = int(v.Int())
	}
	const tooMany = maxText + 2 // matches, which take memory too. Only a longer text can have them.
	if limit < 0 || limit > tooMany {
		limit = tooMany
	}
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		s, end := x.Text(), 0
		if len(s) > MaxValue {
			return x, longerText
		}
		matches, ended := m.all(s, limit)
		if !ended {
			return x, interrupted
		}
		if len(matches) == tooMany {
			return x, cutList
		}
		var out strings.Builder
		for _, match := range matches {
			out.WriteString(s[end:match[0]])
			for _, p := range pieces {
				out.WriteString(p.text)
				if p.group >= 0 && match[2*p.group] >= 0 {
					out.WriteString(s[match[2*p.group]:match[2*p.group+1]])
				}
				if out.Len()+len(s)-match[1] > MaxValue {
					return x, longerText
				}
			}
			end = match[1]
		}
		return crdt.Text(out.String() + s[end:]), ""
	}
}

func prepareLike(c *check, _ *Node) evaluator {
	interrupt := c.job.Interrupt
	return func(x, y, _ crdt.Value) (crdt.Value, string) { return like(x, y, interrupt) }
}

// like matches a whole text as SQL does: % stands for any text, _ for one character, and \ takes the meaning from the next one.
func like(x, y crdt.Value, interrupt func() error) (crdt.Value, string) {
	s, pattern := x.Text(), y.Text()
	if len(pattern) > MaxPattern {
		return x, longPattern
	}
	// Where the last % stands in both. Only that one ever needs to take more.
	var retry struct {
		s, pattern string
		ok         bool
	}
	for steps := 1; s != ""; steps++ {
		if steps%longSearch == 0 && interrupt != nil && interrupt() != nil {
			return x, interrupted
		}
		has, size := utf8.DecodeRuneInString(s)
		want, taken := utf8.DecodeRuneInString(pattern)
		wild := want == '_'
		if want == '%' {
			pattern = pattern[1:]
			retry.s, retry.pattern, retry.ok = s, pattern, true
			continue
		}
		if want == '\\' && len(pattern) > 1 {
			want, taken = utf8.DecodeRuneInString(pattern[1:])
			taken++
		}
		switch {
		case taken > 0 && (wild || want == has):
			s, pattern = s[size:], pattern[taken:]
		case retry.ok:
			_, retry.s = cut(retry.s, 1)
			s, pattern = retry.s, retry.pattern
		default:
			return crdt.Bool(false), ""
		}
	}
	return crdt.Bool(strings.Trim(pattern, "%") == ""), ""
}
