package sql

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// This file refuses the joins and table expressions of other dialects by name. Their words are no keywords here, so one that follows a
// relation would be its alias, and leave an ordinary join with other rows.

// foreignJoins has the words that may stand before JOIN elsewhere, each with what gives those rows here.
var foreignJoins = map[string]string{
	"asof":       "ASOF JOIN or ASOF LEFT JOIN",
	"semi":       "WHERE EXISTS (SELECT ...)",
	"anti":       "WHERE NOT EXISTS (SELECT ...)",
	"outer":      "LEFT, RIGHT or FULL before it",
	"lateral":    "JOIN LATERAL (SELECT ...)",
	"any":        "JOIN LATERAL (SELECT ... ORDER BY ts LIMIT 1)",
	"array":      "CROSS JOIN UNNEST(...)",
	"positional": "a join by ROW_NUMBER()",
	"paste":      "a join by ROW_NUMBER()",
}

// joinSides has the words between such a word and JOIN, or before it.
var joinSides = strings.Fields("inner left right full outer natural")

// foreignClauses has the first two words of what else may follow a relation. None of it is valid as an alias.
var foreignClauses = []lack{
	{[]string{"cross", "apply"}, "CROSS APPLY", "CROSS JOIN LATERAL"},
	{[]string{"outer", "apply"}, "OUTER APPLY", "LEFT JOIN LATERAL ... ON true"},
	{[]string{"lateral", "view"}, "LATERAL VIEW", "CROSS JOIN UNNEST(...)"},
	{[]string{"tablesample", "system"}, "TABLESAMPLE", "a condition such as id % 100 = 0"},
	{[]string{"tablesample", "bernoulli"}, "TABLESAMPLE", "a condition such as id % 100 = 0"},
	{[]string{"minus", "select"}, "MINUS", "EXCEPT"},
}

// refuseForeign refuses what follows a relation in another dialect. With mayBeAlias the relation has no alias yet, and a word stays one
// if the statement names a column by it: no other dialect would accept that.
func (p *parser) refuseForeign(mayBeAlias bool) {
	if l, ok := p.foreignClauseAt(0); ok {
		refuse(p.next(), l.name, l.expected)
	}
	if p.seesAsOfJoin() {
		return
	}
	at := 0
	for !mayBeAlias && at < len(joinSides) && !p.peek(at).is("outer") && slices.ContainsFunc(joinSides, p.peek(at).is) {
		at++
	}
	if at > 0 && p.peek(at).is("outer") {
		at++
	}
	t := p.peek(at)
	expected := foreignJoins[t.text]
	if !p.seesForeignJoinAt(at) || (mayBeAlias && p.qualifies(t.text)) {
		return
	}
	if mayBeAlias && p.script == nil {
		expected += "; or AS before it, if it is an alias"
	}
	refuse(t, strings.ToUpper(t.text)+" JOIN", expected)
}

// asOfJoins has the spellings of ASOF JOIN, each with its type.
var asOfJoins = map[string]string{
	"asof join": "inner", "asof inner join": "inner", "inner asof join": "inner",
	"asof left join": "left", "asof left outer join": "left", "left asof join": "left",
}

// asOfJoin returns the words of the ASOF JOIN that comes next and its type, or none.
func (p *parser) asOfJoin() (words []string, typ string) {
	for n := 0; n < 4 && p.peek(n).kind == word; n++ {
		words = append(words, p.peek(n).text)
		if typ = asOfJoins[strings.Join(words, " ")]; typ != "" {
			return words, typ
		}
	}
	return nil, ""
}

// seesAsOfJoin reports whether one comes next.
func (p *parser) seesAsOfJoin() bool {
	words, _ := p.asOfJoin()
	return words != nil
}

// seesForeignAt reports whether refuseForeign would refuse what comes after some tokens.
func (p *parser) seesForeignAt(n int) bool {
	_, isClause := p.foreignClauseAt(n)
	return isClause || p.seesForeignJoinAt(n)
}

func (p *parser) foreignClauseAt(n int) (lack, bool) {
	return lists.Find(foreignClauses, func(l lack) bool { return p.peek(n).is(l.tokens[0]) && p.peek(n+1).is(l.tokens[1]) })
}

func (p *parser) seesForeignJoinAt(n int) bool {
	if t := p.peek(n); t.kind != word || foreignJoins[t.text] == "" {
		return false
	}
	n++
	for last := n + len(joinSides); n < last && slices.ContainsFunc(joinSides, p.peek(n).is); {
		n++
	}
	return p.peek(n).is("join")
}

// qualifies reports whether a name stands before a dot in the present statement.
func (p *parser) qualifies(name string) bool {
	if p.at >= p.qualifiersEnd { // they are found once for each statement, since it may have thousands of joins
		p.findQualifiers()
	}
	return p.qualifiers[name]
}

func (p *parser) findQualifiers() {
	first := p.at
	for first > 0 && !p.tokens[first-1].is(";") {
		first--
	}
	p.qualifiers = map[string]bool{}
	i := first
	for ; i+1 < len(p.tokens) && !p.tokens[i].is(";"); i++ {
		if p.tokens[i].isName() && p.tokens[i+1].is(".") && (i == 0 || !p.tokens[i-1].is(".")) {
			p.qualifiers[p.tokens[i].text] = true
		}
	}
	p.qualifiersEnd = i
}
