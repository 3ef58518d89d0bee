package catalog

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// constant matches a string or a parameter.
const constant = `E'(?:\\.|''|[^'\\])*'|'(?:''|[^'])*'|\$\d{1,2}`

var (
	token     = regexp.MustCompile(constant + `|"[^"]*"|\w+|\S`)
	constants = regexp.MustCompile(constant)
	word      = regexp.MustCompile(`^["a-zA-Z_]`)
	system    = regexp.MustCompile(`(?i)\b(?:from|join)\s+(?:pg_catalog\.|information_schema\.|pg_(?:type|class|namespace|attribute|database|tables|extension|settings|roles)\b)`)
	// comparison matches the conditions on names and numbers. Those that a pattern has settled are not among them, such as <> 'pg_catalog'.
	comparison = regexp.MustCompile(`(?i)\b(?:where|and|else)\s+(?:\w+\.)*` +
		`(relname|nspname|attname|datname|typname|oid|attrelid|table_name|quote_ident\(table_(?:name|schema)\)|relkind)\s*` +
		`(=|like|OPERATOR\(pg_catalog\.~\)|in \(|= any \(array\[)\s*((?:(?:` + constant + `)(?:::\w+)?(?:, ?)?)+)`)
)

// Mentions reports whether a text reads PostgreSQL's system tables.
func Mentions(text string) bool { return system.MatchString(text) }

// selectList returns the names of a query's columns, and the text from its FROM on. It reports whether the text is one such query.
// A column is named by its last word outside of parentheses, which is its alias if it has one.
func selectList(text string) (names []string, rest string, ok bool) {
	text = strings.TrimRight(text, "; \t\r\n")
	text = strings.TrimPrefix(text, "SELECT * FROM (")
	if slices.Contains(token.FindAllString(text, -1), ";") {
		return nil, "", false
	}
	const unnamed = "?column?"
	name, depth := unnamed, 0
	for _, at := range token.FindAllStringIndex(text, -1) {
		switch t := text[at[0]:at[1]]; {
		case t == "(":
			depth++
		case t == ")":
			depth--
		case depth > 0:
		case strings.EqualFold(t, "from"):
			return append(names, name), text[at[0]:], true
		case t == ",":
			names, name = append(names, name), unnamed
		case t[0] == '"':
			name = strings.Trim(t, `"`)
		case word.MatchString(t):
			name = strings.ToLower(t)
		}
	}
	return nil, "", false
}

// paramOf returns the number of the parameter that a token is, or 0.
func paramOf(token string) int {
	digits, isParam := strings.CutPrefix(token, "$")
	if n, err := strconv.Atoi(digits); isParam && err == nil {
		return n
	}
	return 0
}

func countParams(text string) (n int) {
	for _, t := range token.FindAllString(text, -1) {
		n = max(n, paramOf(t))
	}
	return n
}

// condition compares a fact with constants, of which one must fit.
type condition struct {
	fact, operator string
	constants      []string
}

func conditionsOf(text string) (all []condition) {
	for _, m := range comparison.FindAllStringSubmatch(text, -1) {
		if !strings.HasPrefix(m[3], "'pg_") { // JDBC's alternatives for system tables
			all = append(all, condition{strings.ToLower(m[1]), strings.ToLower(m[2]), constants.FindAllString(m[3], -1)})
		}
	}
	return all
}

// maxName bounds what is compared with a name. No name is as long.
const maxName = 512

// filter returns the items that meet the condition.
func (c condition) filter(items []facts, args []crdt.Value) ([]facts, error) {
	expression := strings.Join(lists.Map(c.constants, func(constant string) string {
		want := valueOf(constant, args)
		want = want[:min(len(want), maxName)]
		switch c.operator {
		case "like":
			return likeExpression(want)
		case "operator(pg_catalog.~)":
			return want
		}
		return "^" + regexp.QuoteMeta(want) + "$"
	}), "|")
	matcher, problem := expr.Pattern(expression)
	if problem != nil {
		return nil, &sql.Error{Code: "2201B", What: "invalid pattern: " + problem.What}
	}
	return lists.Filter(items, func(item facts) bool { return matcher.MatchString(item[c.fact]) }), nil
}

var unescape = strings.NewReplacer(`''`, `'`, `\\`, `\`, `\'`, `'`)

// valueOf returns what a constant stands for.
func valueOf(s string, args []crdt.Value) string {
	switch n := paramOf(s); {
	case s[0] == '$' && (n == 0 || n > len(args)):
		return ""
	case n > 0 && args[n-1].Kind() == crdt.KindText:
		return args[n-1].Text()
	case n > 0:
		return string(args[n-1].AppendJSON(nil))
	case s[0] == '\'':
		return strings.ReplaceAll(s[1:len(s)-1], "''", "'")
	}
	return unescape.Replace(s[2 : len(s)-1])
}

// likeExpression returns the regular expression of a pattern of LIKE.
func likeExpression(pattern string) string {
	var b strings.Builder
	escaped := false
	for _, r := range pattern {
		switch {
		case !escaped && r == '\\':
			escaped = true
			continue
		case !escaped && r == '%':
			b.WriteString(".*")
		case !escaped && r == '_':
			b.WriteString(".")
		default:
			b.WriteString(regexp.QuoteMeta(string(r)))
		}
		escaped = false
	}
	return "^" + b.String() + "$"
}
