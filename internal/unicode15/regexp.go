package unicode15

import (
	"regexp"
	"strings"
)

// The syntax of a valid regular expression, as far as Compile needs it.
const (
	namedSyntax     = `\\[pP](?:\{[^}]*\}|.)`
	escapeSyntax    = `\\(?:x\{[^}]*\}|x..|[0-7]{1,3}|.)`
	characterSyntax = `(?:` + escapeSyntax + `|[^\]\\])`
	rangeEndSyntax  = `(?:-` + characterSyntax + `)?`
	itemSyntax      = `\[:\^?[a-z]+:\]|` + namedSyntax + `|\\[dDsSwW]|` + characterSyntax + rangeEndSyntax
	bracketSyntax   = `\[\^?(?:\]` + rangeEndSyntax + `)?(?:` + itemSyntax + `)*\]`
)

var (
	token  = regexp.MustCompile(`(?s)\\Q.*?(?:\\E|$)|\(\?[imsU-]*[:)]|` + bracketSyntax + `|` + namedSyntax + `|` + escapeSyntax + `|.`)
	escape = regexp.MustCompile(`(?s)` + namedSyntax + `|\\.`)
)

// Compile is [regexp.Compile]. Where Go's tables give a class or a character other matches than 15.0, it writes those of 15.0 out.
// That happens with named classes, such as \pL, and under the flag i.
func Compile(source string) (*regexp.Regexp, error) {
	re, err := regexp.Compile(source)
	if err != nil {
		return nil, err
	}
	r := rewriter{ignoresCase: []bool{false}, done: map[class]string{}}
	for _, t := range token.FindAllString(source, -1) {
		if err := r.add(t); err != nil {
			return nil, err
		}
	}
	if !r.changed {
		return re, nil
	}
	return regexp.Compile(r.out.String())
}

// rewriter copies a valid regular expression, token by token.
type rewriter struct {
	out         strings.Builder
	changed     bool
	ignoresCase []bool // the flag i in each open group, beginning with the whole expression
	done        map[class]string
}

func (r *rewriter) add(t string) error {
	last := len(r.ignoresCase) - 1
	switch {
	case t == "(":
		r.ignoresCase = append(r.ignoresCase, r.ignoresCase[last])
	case t == ")":
		r.ignoresCase = r.ignoresCase[:last]
	case t[0] == '(' && strings.HasSuffix(t, ":"):
		r.ignoresCase = append(r.ignoresCase, flagAfter(t, r.ignoresCase[last]))
	case t[0] == '(':
		r.ignoresCase[last] = flagAfter(t, r.ignoresCase[last])
	case strings.HasPrefix(t, `\Q`):
		return r.addQuoted(strings.TrimSuffix(t[len(`\Q`):], `\E`))
	case t[0] == '[':
		return r.addClass(t, t)
	case !isASCII(t), t[0] == '\\' && strings.ContainsAny(t[1:2], "pPx01234567"):
		return r.addClass(t, "["+t+"]")
	}
	r.out.WriteString(t)
	return nil
}

// flagAfter returns the flag i after a token such as (?i) or (?s-i:.
func flagAfter(t string, before bool) bool {
	set, cleared, _ := strings.Cut(t, "-")
	return (before || strings.Contains(set, "i")) && !strings.Contains(cleared, "i")
}

// addQuoted adds what stands between \Q and \E. The empty quote keeps that from joining the token before it.
func (r *rewriter) addQuoted(text string) error {
	r.out.WriteString(`\Q\E`)
	for _, c := range text {
		if err := r.add(string(appendLiteral(nil, c))); err != nil {
			return err
		}
	}
	return nil
}

// addClass adds a token that matches one character, as a class in brackets does.
func (r *rewriter) addClass(t, bracket string) (err error) {
	c := class{bracket, r.ignoresCase[len(r.ignoresCase)-1]}
	written, ok := r.done[c]
	if !ok {
		if written, err = c.writtenOut(); err != nil {
			return err
		}
		r.done[c] = written
	}
	if written != "" {
		t, r.changed = written, true
	}
	r.out.WriteString(t)
	return nil
}
