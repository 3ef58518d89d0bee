package unicode15

import (
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// nothing is an item of a class that adds no character to it.
const nothing = `\P{Any}`

// class is a character class in brackets.
type class struct {
	source      string
	ignoresCase bool
}

// writtenOut returns an expression for the characters that the class has in 15.0, or "" if Go gives it the same ones.
func (c class) writtenOut() (string, error) {
	var names []string
	unnamed := escape.ReplaceAllStringFunc(c.source, func(e string) string {
		if e[1] != 'p' && e[1] != 'P' {
			return e
		}
		names = append(names, e)
		return nothing
	})
	if names == nil && !c.ignoresCase {
		return "", nil
	}
	for _, name := range names {
		if err := checkName(name); err != nil {
			return "", err
		}
	}
	var (
		now    = c.set()
		named  = class{"[" + nothing + strings.Join(names, "") + "]", c.ignoresCase}.set()
		folded = class{unnamed, c.ignoresCase}.set()
		exact  = class{unnamed, false}.set()
	)
	has := func(r rune) bool {
		other := standIn(r)
		switch {
		case named.MatchRune(other):
			return !strings.HasPrefix(c.source, "[^")
		case other != r:
			return exact.MatchRune(r)
		}
		return folded.MatchRune(r)
	}
	starts := runStarts(now, named, folded, exact)
	if !slices.ContainsFunc(starts, func(r rune) bool { return has(r) != now.MatchRune(r) }) {
		return "", nil
	}
	return "(?-i:[" + nothing + ranges(starts, has) + "])", nil
}

// set returns the characters of a valid class by Go's tables.
func (c class) set() *syntax.Inst {
	flags := syntax.Perl
	if c.ignoresCase {
		flags |= syntax.FoldCase
	}
	tree, _ := syntax.Parse(c.source, flags)
	program, _ := syntax.Compile(tree)
	return &program.Inst[program.Start]
}

// checkName rejects a script that 15.0 lacks. It also rejects those whose names have several words, since Go 1.26 does: every
// build must be able to load a job that another has accepted.
func checkName(class string) error {
	bare := strings.NewReplacer("{", "", "}", "", "^", "", "_", "", "-", "", " ", "")
	name := bare.Replace(class[len(`\p`):])
	for script, table := range unicode.Scripts {
		if !strings.EqualFold(name, strings.ReplaceAll(script, "_", "")) {
			continue
		}
		if strings.ContainsFunc(script[1:], unicode.IsUpper) || !slices.ContainsFunc(edges(table), func(r rune) bool { return unicode.Is(table, standIn(r)) }) {
			return &syntax.Error{Code: syntax.ErrInvalidCharRange, Expr: class}
		}
	}
	return nil
}

// runStarts divides all characters into runs, within which the sets and standIn treat all alike, and returns the first of each.
func runStarts(sets ...*syntax.Inst) []rune {
	starts := slices.Clone(standInEdges())
	for _, set := range sets {
		for _, r := range set.Rune {
			starts = append(starts, r, r+1)
			for other := unicode.SimpleFold(r); len(set.Rune) == 1 && other != r; other = unicode.SimpleFold(other) {
				starts = append(starts, other, other+1) // a single character may stand for all its cases
			}
		}
	}
	slices.Sort(starts)
	return slices.DeleteFunc(slices.Compact(starts), func(r rune) bool { return r > unicode.MaxRune })
}

var standInEdges = sync.OnceValue(func() []rune {
	starts := append(edges(assigned), 0)
	for r := range revised {
		starts = append(starts, r, r+1)
	}
	return starts
})

// edges returns the first character of each run in a table, and the one after its last.
func edges(table *unicode.RangeTable) (out []rune) {
	add := func(first, last, stride rune) {
		if stride == 1 {
			out = append(out, first, last+1)
			return
		}
		for r := first; r <= last; r += stride {
			out = append(out, r, r+1)
		}
	}
	for _, r := range table.R16 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	for _, r := range table.R32 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	return out
}

// ranges writes the runs that a class has as its items.
func ranges(starts []rune, has func(rune) bool) string {
	var b []byte
	inside := false
	for _, r := range starts {
		if has(r) == inside {
			continue
		}
		if inside = !inside; inside {
			b = append(appendLiteral(b, r), '-')
		} else {
			b = appendLiteral(b, r-1)
		}
	}
	if inside {
		b = appendLiteral(b, unicode.MaxRune)
	}
	return string(b)
}

// appendLiteral appends a character, and escapes it only where it must: a class such as \pL has hundreds of ranges.
func appendLiteral(b []byte, r rune) []byte {
	if r < utf8.RuneSelf || !utf8.ValidRune(r) {
		return fmt.Appendf(b, `\x{%x}`, r)
	}
	return utf8.AppendRune(b, r)
}
