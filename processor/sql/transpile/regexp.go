package transpile

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// regexpPart matches the parts of a regular expression that Java and RE2 may read differently: quotes, escapes, classes, and the point.
var regexpPart = regexp.MustCompile(`(?s)\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\.`)

var (
	escaped     = regexp.MustCompile(`(?s)\\u[[:xdigit:]]{4}|\\.`)
	pointIsAny  = regexp.MustCompile(`^\(\?[im]*s[im]*\)`)
	changesMode = regexp.MustCompile(`\(\?[a-zA-Z-]*[sU]`)
)

// javaPattern writes one of Java's regular expressions for RE2. What RE2 lacks altogether is refused when the job is translated.
func (w *rewriting) javaPattern(x Typed) string {
	s := escaped.ReplaceAllStringFunc(w.constant(x, "regular expression"), func(escape string) string {
		if code, ok := strings.CutPrefix(escape, `\u`); ok {
			return `\x{` + code + `}`
		}
		return escape
	})
	flags := pointIsAny.FindString(s)
	if changesMode.MatchString(s[len(flags):]) {
		w.refuse(x.Expr, "(?s) at its start", "flag within this regular expression")
	}
	return regexpPart.ReplaceAllStringFunc(s, func(part string) string {
		switch bare := escaped.ReplaceAllString(part, ""); {
		case part == "." && flags == "":
			return `[^\n\r\x85\x{2028}\x{2029}]`
		case part[0] == '[' && (strings.Contains(bare[1:], "[") || strings.Contains(bare, "&&")), part == `\v`:
			w.refuse(x.Expr, "a plain class of characters", "%.40s in a regular expression", part)
		}
		return part
	})
}

// plainPattern returns the one text that a regular expression matches.
func (w *rewriting) plainPattern(x Typed) Typed {
	tree, err := syntax.Parse(w.javaPattern(x), syntax.Perl)
	if err != nil || tree.Op != syntax.OpLiteral || tree.Flags&syntax.FoldCase != 0 {
		return w.refuse(x.Expr, "a plain text", "regular expression as a separator")
	}
	return quoted(x.Expr, string(tree.Rune))
}

// javaSimilar rewrites the pattern of SIMILAR TO, in which Flink leaves the point its meaning in regular expressions.
func javaSimilar(w *rewriting, c *sql.Call, args []Typed) Typed {
	pattern := regexpPart.ReplaceAllStringFunc(w.constant(args[0], "pattern"), func(part string) string {
		if part == "." {
			return "_"
		}
		return part
	})
	if strings.ContainsAny(strings.ReplaceAll(pattern, "[^", ""), `\^&`) || strings.Contains(pattern, "[:") {
		return w.refuse(c, "REGEXP", "SIMILAR TO with this pattern")
	}
	return with(c, textType, quoted(c, pattern))
}

// lastBreak is what Java's $ may stand before.
const lastBreak = `(\r?\n?|[\x85\x{2028}\x{2029}])$`

var byLines = regexp.MustCompile(`\(\?[a-zA-Z]*m`)

// searched guards the text in which a regular expression is sought, if RE2 puts its anchors elsewhere than the engine.
func (w *rewriting) searched(x Typed, pattern string) Typed {
	if slices.ContainsFunc(regexpPart.FindAllString(pattern, -1), func(part string) bool { return strings.EqualFold(part, `\b`) }) {
		x = wordEdges.guard(x)
	}
	switch bare := regexpPart.ReplaceAllString(strings.TrimSuffix(pattern, lastBreak), "x"); {
	case w.Engine != Flink:
	case byLines.MatchString(bare):
		return lineBreaks.guard(x)
	case strings.Contains(bare, "$"):
		return lastBreaks.guard(x)
	}
	return x
}

// cutEnd takes a $ off the end of a regular expression.
func cutEnd(pattern string) (rest string, found bool) {
	if !strings.HasSuffix(regexpPart.ReplaceAllString(pattern, "x"), "$") {
		return pattern, false
	}
	return strings.CutSuffix(pattern, "$")
}

func javaMatch(w *rewriting, c *sql.Call, args []Typed) Typed {
	pattern, ends := cutEnd(w.javaPattern(args[1]))
	if ends {
		pattern += lastBreak
	}
	return fill(c, booleanType, "$1 ~ $2", w.searched(args[0], pattern), quoted(args[1].Expr, pattern))
}

// groupsOf counts the groups of a regular expression.
func groupsOf(pattern string) int {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil { // the job's translation says why
		return 0
	}
	return tree.MaxCap()
}

// javaExtract gives the whole match unless a group is named.
func javaExtract(w *rewriting, c *sql.Call, args []Typed) Typed {
	group := append(args, fill(c, intType, "0"))[2]
	pattern := w.javaPattern(args[1])
	rest, ends := cutEnd(pattern)
	switch n, ok := counted(group); {
	case ends && n > 0 && n <= groupsOf(rest):
		pattern = rest + lastBreak
	case ends && ok && n == 0 && !strings.Contains(rest, "|"):
		pattern = "(" + rest + ")" + lastBreak
		group = fill(c, intType, "1")
	}
	return renamed(c, "regexp_extract", textType, w.searched(args[0], pattern), quoted(args[1].Expr, pattern), group)
}

// javaReplace replaces every match by a plain text.
func javaReplace(w *rewriting, c *sql.Call, args []Typed) Typed {
	pattern := w.javaPattern(args[1])
	by := strings.ReplaceAll(w.constant(args[2], "replacement"), `\`, `\\`)
	if tree, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		if by != "" && matchesNothing(tree) { // only Java finds such a match right after another
			return w.refuse(args[1].Expr, "+ in place of *, or ^ before it", "replacement of a match that may be empty")
		}
		if rest, ends := cutEnd(pattern); ends && tree.MaxCap() < 9 {
			pattern = rest + lastBreak
			by += `\` + strconv.Itoa(tree.MaxCap()+1)
		}
	}
	return with(c, textType, w.searched(args[0], pattern), quoted(args[1].Expr, pattern), quoted(args[2].Expr, by), quoted(c, "g"))
}

// matchesNothing reports whether a regular expression may have an empty match after the start of a text.
func matchesNothing(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpBeginText:
		return false
	case syntax.OpStar, syntax.OpQuest:
		return true
	case syntax.OpRepeat:
		return re.Min == 0 || matchesNothing(re.Sub[0])
	case syntax.OpAlternate:
		return slices.ContainsFunc(re.Sub, matchesNothing)
	}
	return lists.All(re.Sub, matchesNothing)
}

// unicodeClasses has what Rust's escapes stand for.
var unicodeClasses = map[string]string{`\d`: `\p{Nd}`, `\w`: `\pL\pM\p{Nd}\p{Nl}\p{Pc}`, `\s`: `\t-\r\x85\pZ`}

// rustPattern writes one of RisingWave's regular expressions for RE2. Its point ends at a line's end, and its classes know all of Unicode.
func (w *rewriting) rustPattern(x Typed) Typed {
	pattern := regexpPart.ReplaceAllStringFunc(w.constant(x, "regular expression"), func(part string) string {
		switch class := unicodeClasses[strings.ToLower(part)]; {
		case part[0] == '[':
			return escaped.ReplaceAllStringFunc(part, func(escape string) string { return cmp.Or(unicodeClasses[escape], escape) })
		case unicodeClasses[part] != "":
			return "[" + class + "]"
		case class != "":
			return "[^" + class + "]"
		}
		return part
	})
	if strings.Contains(pattern, ".") {
		pattern = "(?-s)" + pattern
	}
	return quoted(x.Expr, pattern)
}
