package scalar

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// level says how tightly an expression of a job file holds together.
type level int

const (
	levelChoice level = iota
	levelOr
	levelAnd
	levelComparison
	levelSum
	levelProduct
	levelSign
	levelAtom
)

var levels = map[string]level{
	"||": levelOr, "&&": levelAnd, "+": levelSum, "-": levelSum, "*": levelProduct, "/": levelProduct, "%": levelProduct,
	"==": levelComparison, "!=": levelComparison, "<": levelComparison, "<=": levelComparison, ">": levelComparison, ">=": levelComparison,
	"in": levelComparison, "matches": levelComparison, "startsWith": levelComparison,
}

// levelOf returns the level of a text whose operators stand between spaces. It is read from the text, since scopes write some of it.
func levelOf(text string) level {
	least, depth, words, start := levelAtom, 0, 0, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
		case depth > 0 || i != start && c != ' ':
		case c == ' ':
			if words%2 == 1 {
				least = min(least, levels[text[start:i]])
			}
			words, start = words+1, i+1
		case words%2 == 0 && c == '!':
			least = min(least, levelComparison) // it would take a product after it as its operand
		case words%2 == 0 && c == '-':
			least = min(least, levelSign)
		}
	}
	return least
}

// operand returns the text of x, in parentheses if it is below a level.
func operand(x Expr, least level) string {
	if levelOf(x.Text) < least {
		return "(" + x.Text + ")"
	}
	return x.Text
}

func infix(x Expr, op string, y Expr, typ Type) Expr {
	left := levels[op]
	if left == levelComparison { // a < b < c would be two comparisons of b
		left++
	}
	return Expr{operand(x, left) + " " + op + " " + operand(y, levels[op]+1), typ}
}

func not(x Expr) Expr { return Expr{"!" + operand(x, levelAtom), boolean} }

// apply returns a call of a job file's function.
func apply(name string, typ Type, args ...Expr) Expr {
	return Expr{name + "(" + joined(args) + ")", typ}
}

func joined(list []Expr) string {
	return strings.Join(lists.Map(list, func(x Expr) string { return x.Text }), ", ")
}

func quoted(s string) Expr { return Expr{strconv.Quote(s), Type{Kind: Text}} }

func whole(n int64) Expr {
	if n == math.MinInt64 { // its digits are no integer without the sign
		return Expr{"-9223372036854775807 - 1", Type{Kind: Int}}
	}
	return Expr{strconv.FormatInt(n, 10), Type{Kind: Int, narrow: n == int64(int32(n))}}
}

// integer returns the value of an integer constant.
func integer(x Expr) (int64, bool) {
	n, err := strconv.ParseInt(x.Text, 10, 64)
	return n, err == nil
}

// text returns the value of a constant text.
func text(x Expr) (string, bool) {
	s, err := strconv.Unquote(x.Text)
	return s, err == nil
}

// fromZero turns a position that counts from 1 into one that counts from 0.
func fromZero(x Expr) Expr {
	if n, ok := integer(x); ok {
		return whole(n - 1)
	}
	return infix(x, "-", whole(1), x.Type)
}

var (
	plainName = regexp.MustCompile(`^\$?[A-Za-z_][A-Za-z0-9_]*$`)
	keywords  = []string{"and", "contains", "else", "endsWith", "false", "if", "in", "let", "matches", "nil", "not", "null", "or", "startsWith", "true", "$env"}
)

// Field returns a name as an expression, quoted where it must be.
func Field(path ...string) string {
	var b strings.Builder
	for i, name := range path {
		plain := plainName.MatchString(name) && !slices.Contains(keywords, name)
		switch {
		case plain && i == 0:
			b.WriteString(name)
		case plain:
			b.WriteString("." + name)
		case i == 0:
			b.WriteString("$[" + strconv.Quote(name) + "]")
		default:
			b.WriteString("[" + strconv.Quote(name) + "]")
		}
	}
	return b.String()
}
