package scalar

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/sql"
)

// String returns the expression as a job file writes it.
func (x Expr) String() string {
	if x.IsZero() {
		return ""
	}
	var b strings.Builder
	b.Grow(x.root.size)
	x.root.print(sql.Pos{}, func(piece string, _ sql.Pos) { b.WriteString(piece) })
	return b.String()
}

// Origins gives each character of String, counted from 0, at which the place in the SQL changes. around is the place of parts that have none.
func (x Expr) Origins(around sql.Pos) iter.Seq2[int, sql.Pos] {
	return func(yield func(int, sql.Pos) bool) {
		if x.IsZero() {
			return
		}
		var last sql.Pos
		character, more := 0, true
		x.root.print(around, func(piece string, at sql.Pos) {
			if more && at != last {
				more = yield(character, at)
			}
			last = at
			character += utf8.RuneCountInString(piece)
		})
	}
}

// Origin returns the place in the SQL of a character of String, counted from 0. It is zero if that is not known.
func (x Expr) Origin(character int) (origin sql.Pos) {
	for first, at := range x.Origins(sql.Pos{}) {
		if first <= character {
			origin = at
		}
	}
	return origin
}

// print gives the pieces of the part's text in their order, each with its place.
func (p *part) print(around sql.Pos, put func(piece string, at sql.Pos)) {
	at := cmp.Or(p.at, around)
	p.layOut(func(piece string) { put(piece, at) }, func(arg *part) { arg.print(at, put) })
}

// measured sets the size of a new part.
func (p *part) measured() *part {
	p.layOut(func(piece string) { p.size += len(piece) }, func(arg *part) { p.size += arg.size })
	return p
}

// layOut gives the part's own pieces and its arguments, in the order in which they are written.
func (p *part) layOut(put func(piece string), descend func(arg *part)) {
	operand := func(i int, least level) {
		if p.args[i].level() >= least {
			descend(p.args[i])
			return
		}
		put("(")
		descend(p.args[i])
		put(")")
	}
	enclosed := func(open string, args []*part, end string) {
		put(open)
		for i, arg := range args {
			if i > 0 {
				put(", ")
			}
			descend(arg)
		}
		put(end)
	}
	switch p.form {
	case wordForm, numberForm:
		put(p.name)
	case textForm:
		put(strconv.Quote(p.name))
	case fieldForm:
		put(spell(p.path))
	case callForm:
		enclosed(p.name+"(", p.args, ")")
	case listForm:
		enclosed("[", p.args, "]")
	case indexForm:
		operand(0, levelAtom)
		enclosed("[", p.args[1:], "]")
	case prefixForm:
		put(p.name)
		operand(0, levelAtom)
	case infixForm:
		left := p.level()
		if left == levelComparison { // a < b < c would be two comparisons of b
			left++
		}
		operand(0, left)
		put(" " + p.name + " ")
		operand(1, p.level()+1)
	case choiceForm:
		operand(0, levelOr)
		put(" ? ")
		operand(1, levelOr)
		put(" : ")
		operand(2, levelChoice)
	}
}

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

func (p *part) level() level {
	switch {
	case p.form == choiceForm:
		return levelChoice
	case p.form == prefixForm && p.name == "!": // it would take a product after it as its operand
		return levelComparison
	case p.form == prefixForm, p.form == numberForm && p.name[0] == '-':
		return levelSign
	case p.form != infixForm:
		return levelAtom
	}
	switch p.name {
	case "||":
		return levelOr
	case "&&":
		return levelAnd
	case "+", "-":
		return levelSum
	case "*", "/", "%":
		return levelProduct
	}
	return levelComparison
}

var (
	plainName = regexp.MustCompile(`^\$?[A-Za-z_][A-Za-z0-9_]*$`)
	keywords  = []string{"and", "contains", "else", "endsWith", "false", "if", "in", "let", "matches", "nil", "not", "null", "or", "startsWith", "true", "$env"}
)

// IsPlain reports whether an expression can have a field's name without quotes.
func IsPlain(name string) bool {
	return plainName.MatchString(name) && !slices.Contains(keywords, name)
}

// spell writes the names of a field, quoted where they must be.
func spell(path []string) string {
	var b strings.Builder
	for i, name := range path {
		switch plain := IsPlain(name); {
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
