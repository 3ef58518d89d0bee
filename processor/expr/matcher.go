package expr

import (
	"io"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
	"unicode/utf8"
)

const (
	// longSearch is the length from which a text is searched so that the search can be interrupted, which is slower.
	longSearch = 2048
	// longSearches is the same for a search for all matches, which may read the rest of the text for each one.
	longSearches = 128
	// checkEvery is the number of characters between two calls of Checker.Interrupt.
	checkEvery = 256

	interrupted = "the search was interrupted"
)

// matcher searches with a regular expression. Its methods report whether the search ran to its end.
type matcher struct {
	re        *regexp.Regexp
	interrupt func() error // may be nil
	// behind matches any character, and then re as group 1. It continues a search, since ^ and \b look at that character.
	behind *regexp.Regexp
	// recent is nil unless several calls share the matcher. A pool gives a goroutine its own last search back, as a rule.
	recent *sync.Pool
}

// search is a text, and its first match.
type search struct {
	text  []byte // a copy: a record's texts are overwritten by the next one's
	match []int
}

func (c *check) matcher(re *regexp.Regexp) *matcher {
	return &matcher{re: re, interrupt: c.job.Interrupt}
}

// sharedMatcher returns the same matcher for equal patterns. So calls that take several groups from one text search it once.
func (c *check) sharedMatcher(re *regexp.Regexp) *matcher {
	if m := c.job.matchers[re.String()]; m != nil {
		if m.recent == nil {
			m.recent = &sync.Pool{New: func() any { return &search{match: m.re.FindStringSubmatchIndex("")} }}
		}
		return m
	}
	if c.job.matchers == nil {
		c.job.matchers = map[string]*matcher{}
	}
	c.job.matchers[re.String()] = c.matcher(re)
	return c.job.matchers[re.String()]
}

func (m *matcher) matches(s string) (matches, ended bool) {
	if m.interrupt == nil || len(s) < longSearch {
		return m.re.MatchString(s), true
	}
	match, ended := m.search(m.re, s)
	return match != nil, ended
}

// first is FindStringSubmatchIndex. The match must not be changed.
func (m *matcher) first(s string) (match []int, ended bool) {
	if m.recent != nil && len(s) < longSearch {
		last := m.recent.Get().(*search)
		defer m.recent.Put(last)
		if string(last.text) != s {
			last.text, last.match = append(last.text[:0], s...), m.re.FindStringSubmatchIndex(s)
		}
		return last.match, true
	}
	if m.interrupt == nil || len(s) < longSearch {
		return m.re.FindStringSubmatchIndex(s), true
	}
	return m.search(m.re, s)
}

// all is FindAllStringSubmatchIndex.
func (m *matcher) all(s string, limit int) (matches [][]int, ended bool) {
	if m.interrupt == nil || len(s) < longSearches {
		return m.re.FindAllStringSubmatchIndex(s, limit), true
	}
	lastEnd := -1
	for at := 0; at <= len(s) && len(matches) != limit; {
		match, ended := m.from(s, at)
		if match == nil || !ended {
			return matches, ended
		}
		if match[1] != lastEnd { // an empty match does not count right after another match
			matches = append(matches, match)
		}
		lastEnd = match[1]
		_, width := utf8.DecodeRuneInString(s[at:])
		at = max(lastEnd, at+width, at+1)
	}
	return matches, true
}

// from returns the first match that begins at or after a place.
func (m *matcher) from(s string, at int) (match []int, ended bool) {
	if at == 0 {
		return m.search(m.re, s)
	}
	if m.behind == nil {
		tree, _ := syntax.Parse(m.re.String(), syntax.Perl) // its printed form has no open \Q
		behind, err := regexp.Compile("(?s:.)(" + tree.String() + ")")
		if err != nil {
			return nil, false
		}
		m.behind = behind
	}
	_, width := utf8.DecodeLastRuneInString(s[:at])
	match, ended = m.search(m.behind, s[at-width:])
	if match == nil {
		return nil, ended
	}
	for i := range match {
		if match[i] >= 0 {
			match[i] += at - width
		}
	}
	return match[2:], ended
}

func (m *matcher) search(re *regexp.Regexp, s string) (match []int, ended bool) {
	r := &checkedRunes{text: strings.NewReader(s), interrupt: m.interrupt}
	match = re.FindReaderSubmatchIndex(r)
	return match, !r.stopped
}

// checkedRunes is a text that ends early when its search is interrupted.
type checkedRunes struct {
	text      *strings.Reader
	interrupt func() error
	read      int
	stopped   bool
}

func (r *checkedRunes) ReadRune() (rune, int, error) {
	if r.stopped || (r.read%checkEvery == 0 && r.interrupt() != nil) {
		r.stopped = true
		return 0, 0, io.EOF
	}
	r.read++
	return r.text.ReadRune()
}
