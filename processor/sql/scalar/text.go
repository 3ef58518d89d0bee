package scalar

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

var textFunctions = map[string]function{
	"concat_ws":       {"concat_ws(separator, x, y, ...)", nil, 0, concatWith},
	"format":          {"format('%s of %s', x, y)", nil, 0, format},
	"quote_literal":   {"quote_literal(x)", nil, 0, abbreviates(1, quotedLiteral)},
	"quote_nullable":  {"quote_nullable(x)", nil, 0, abbreviates(1, "coalesce(quote_literal($1), 'NULL')")},
	"starts_with":     {"starts_with(s, prefix)", []Kind{Text, Text}, 0, startsWith},
	"split_part":      {"split_part(s, separator, n)", []Kind{Text, Text, Int}, 0, splitPart},
	"string_to_array": {"string_to_array(s, separator)", []Kind{Text, Text}, 0, as("split", List)},
	"substring":       {"substring(s FROM from FOR count) or substring(s FROM 'pattern')", nil, 0, substring},
	"regexp_like":     {"regexp_like(s, 'pattern', 'i')", nil, 0, regexpLike},
	"regexp_extract":  {"regexp_extract(s, 'pattern', group)", nil, 0, regexpExtract},
	"regexp_substr":   {"regexp_substr(s, 'pattern')", nil, 0, abbreviates(2, "regexp_extract($1, $2, 0)")},
	"regexp_count":    {"regexp_count(s, 'pattern')", nil, 0, abbreviates(2, "cardinality(regexp_groups($1, $2, 'g'))")},
	"regexp_match":    {"regexp_match(s, 'pattern', 'i')", nil, 0, regexpMatch},
	"regexp_groups":   {"regexp_matches(s, 'pattern', 'gi')", nil, 0, regexpGroups},
	"regexp_replace":  {"regexp_replace(s, 'pattern', 'replacement', 'gi')", nil, 0, regexpReplace},
}

const quotedLiteral = `CASE WHEN strpos($1::text, '\') > 0 THEN 'E''' ELSE '''' END || replace(replace($1::text, '''', ''''''), '\', '\\') || ''''`

// trimming writes a function that takes only spaces off by default, where a job file's takes all white space.
func trimming(name string) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr {
		return Call(name, Type{Kind: Text}, append(args, Quoted(" "))[:2]...)
	}
}

func concat(t *translator, c *sql.Call, _ []Expr) Expr {
	return Call("concat", Type{Kind: Text}, t.printed(c.Args)...)
}

// format takes a constant pattern with %s, %L and %%.
func format(t *translator, c *sql.Call, _ []Expr) Expr {
	pattern, values := t.constant(c.Args[0], "a pattern"), c.Args[1:]
	var parts []sql.Expr
	for {
		plain, rest, found := strings.Cut(pattern, "%")
		if strings.HasPrefix(rest, "%") {
			plain += "%"
		}
		parts = append(parts, &sql.Literal{Pos: c.Pos, Kind: sql.String, Text: plain})
		switch {
		case !found:
			return concatenated(t.printed(parts))
		case strings.HasPrefix(rest, "%"):
		case !strings.HasPrefix(rest, "s") && !strings.HasPrefix(rest, "L"):
			return t.fail(c.Args[0], sql.Unsupported, "%s, %L or %%; round and lpad format numbers", "this format specifier is not supported")
		case len(values) == 0:
			return t.fail(c, sql.WrongValue, "a value for each %s", "too few arguments for format()")
		case strings.HasPrefix(rest, "L"):
			parts, values = append(parts, sql.Fill(c, "quote_nullable(CASE WHEN $1 IS NOT NULL THEN concat($1) END)", values[0])), values[1:]
		default:
			parts, values = append(parts, values[0]), values[1:]
		}
		pattern = rest[1:]
	}
}

// concatWith puts the separator before each part that is not null, and takes the first one off again.
func concatWith(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 {
		return t.misuse(c)
	}
	typ := Type{Kind: Text}
	separator := t.argument(c, 0, Text)
	parts := t.printed(c.Args[1:])
	for i, x := range parts {
		parts[i] = Infix(separator, "+", asText(x), typ)
	}
	return Call("substring", typ, Call("concat", typ, parts...), Call("len", Type{Kind: Int}, separator))
}

// printed translates values that are joined as PostgreSQL prints them.
func (t *translator) printed(list []sql.Expr) []Expr {
	args := make([]Expr, len(list))
	for i, arg := range list {
		switch args[i] = t.expr(arg, Type{Kind: Text}); args[i].Type.Base() {
		case Timestamptz:
			args[i] = asText(t.reader.printed(args[i]))
		case Text:
			args[i] = printedJSON(args[i])
		case Bool: // t or f
			args[i] = Call("left", Type{Kind: Text}, asText(args[i]), Whole(1))
		}
	}
	return args
}

func strpos(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Infix(Call("position", Type{Kind: Int}, args...), "+", Whole(1), Type{Kind: Int, Narrow: true})
}

func startsWith(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Infix(args[0], "startsWith", args[1], boolean)
}

func splitPart(t *translator, c *sql.Call, args []Expr) Expr {
	switch n, ok := integer(args[2]); {
	case !ok: // as in PostgreSQL, 0 is an error
		args[2] = t.formula(c, "CASE WHEN $1 < 0 THEN $1 ELSE $1 - $1 / $1 END", args[2])
	case n == 0:
		return t.fail(c.Args[2], sql.Unsupported, "a number from 1, or from -1 for the last part", "this part of split_part is not supported")
	case n > 0:
		args[2] = fromZero(args[2])
	}
	return Call("split", Type{Kind: Text}, args...)
}

func substr(_ *translator, _ *sql.Call, args []Expr) Expr {
	args[1] = fromZero(args[1])
	return Call("substring", Type{Kind: Text}, args...)
}

func substring(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 || len(c.Args) > 3 {
		return t.misuse(c)
	}
	if second, ok := c.Args[1].(*sql.Literal); ok && second.Kind == sql.String && len(c.Args) == 2 {
		return regexpExtract(t, c, nil)
	}
	args := []Expr{t.argument(c, 0, Text), t.argument(c, 1, Int)}
	if len(c.Args) == 3 {
		args = append(args, t.argument(c, 2, Int))
	}
	return substr(t, c, args)
}

// pattern translates a regular expression, and counts its groups. PostgreSQL's point matches the end of a line too.
func (t *translator) pattern(e sql.Expr, ignoreCase bool) (_ Expr, groups int) {
	s, flags := t.constant(e, "a regular expression"), ""
	if ignoreCase {
		flags = "i"
	}
	if strings.Contains(strings.NewReplacer(`\\`, "", `\.`, "").Replace(s), ".") {
		flags += "s"
	}
	if flags != "" {
		s = "(?" + flags + ")" + s
	}
	re, problem := expr.Pattern(s)
	if problem != nil {
		return t.fail(e, sql.WrongValue, problem.Expected, "%s", problem.What), 0
	}
	return Quoted(s), re.NumSubexp()
}

func (t *translator) matches(x Expr, pattern sql.Expr, ignoreCase bool) Expr {
	translated, _ := t.pattern(pattern, ignoreCase)
	return Infix(x, "matches", translated, boolean)
}

// flags returns the flags in an argument, which a call may leave out.
func (t *translator) flags(c *sql.Call, i int, known string) string {
	if i >= len(c.Args) {
		return ""
	}
	flags := t.constant(c.Args[i], "a flag")
	if strings.Trim(flags, known) != "" {
		t.fail(c.Args[i], sql.Unsupported, "no others than '"+known+"'", "the flags '%s' are not supported", strict.Shorten(flags))
	}
	return flags
}

func regexpLike(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 || len(c.Args) > 3 {
		return t.misuse(c)
	}
	return t.matches(t.argument(c, 0, Text), c.Args[1], t.flags(c, 2, "i") != "")
}

func regexpExtract(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 || len(c.Args) > 3 {
		return t.misuse(c)
	}
	x := t.argument(c, 0, Text)
	pattern, groups := t.pattern(c.Args[1], false)
	args := []Expr{x, pattern}
	if len(c.Args) == 3 {
		args = append(args, t.argument(c, 2, Int))
		if n, ok := integer(args[2]); !ok || n < 0 || n > int64(groups) {
			return t.fail(c.Args[2], sql.WrongValue, fmt.Sprintf("a constant from 0 to %d", groups), "the regular expression has no such group")
		}
	}
	return Call("extract", Type{Kind: Text}, args...)
}

func regexpMatch(t *translator, c *sql.Call, _ []Expr) Expr {
	t.flags(c, 2, "i")
	return t.formula(c, "($1)[1]", regexpGroups(t, c, nil))
}

// regexpGroups gives the rows of regexp_matches as an array.
func regexpGroups(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 2 || len(c.Args) > 3 {
		return t.misuse(c)
	}
	x, flags := t.argument(c, 0, Text), t.flags(c, 2, "gi")
	pattern, _ := t.pattern(c.Args[1], strings.Contains(flags, "i"))
	typ := sqltype.ArrayOf(sqltype.ArrayOf(Type{Kind: Text}))
	if !strings.Contains(flags, "g") {
		return Call("extract_all", typ, x, pattern, Whole(1))
	}
	source, _ := text(pattern)
	if empty, _ := regexp.MatchString(source, ""); empty { // PostgreSQL would also find one at the end of each other match
		return t.fail(c.Args[1], sql.Unsupported, "+ in place of *", "all matches of a pattern that may be empty are not supported")
	}
	return Call("extract_all", typ, x, pattern)
}

var replacementEscape = regexp.MustCompile(`\\[1-9&\\]|\$`)

func regexpReplace(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) < 3 || len(c.Args) > 4 {
		return t.misuse(c)
	}
	x, flags := t.argument(c, 0, Text), t.flags(c, 3, "gi")
	pattern, groups := t.pattern(c.Args[1], strings.Contains(flags, "i"))
	with := replacementEscape.ReplaceAllStringFunc(t.constant(c.Args[2], "a replacement"), func(escape string) string {
		switch escape {
		case "$":
			return "$$"
		case `\\`:
			return `\`
		case `\&`:
			return "$0"
		}
		if int(escape[1]-'0') > groups {
			return ""
		}
		return "$" + escape[1:]
	})
	args := []Expr{x, pattern, Quoted(with)}
	if !strings.Contains(flags, "g") {
		args = append(args, Whole(1))
	}
	return Call("regexp_replace", Type{Kind: Text}, args...)
}
