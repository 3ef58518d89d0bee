package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

// name is a column that a clause can name.
type name struct {
	relation, column string   // relation is "" for a column that USING has merged
	expr             sql.Expr // over slots
	merged           bool     // it is found only after its relation's name
	unlisted         bool     // * leaves it out
	whole            bool     // it is the only value of a function, for which the relation's name stands too
}

// under returns the names after a relation's name, or for "" those that need none.
func under(names []name, relation string) []name {
	return lists.Filter(names, func(n name) bool {
		if relation == "" {
			return !n.merged
		}
		return n.relation == undashed(relation)
	})
}

// listedUnder is under for the names that * stands for.
func listedUnder(names []name, relation string) []name {
	return lists.Filter(under(names, relation), func(n name) bool { return !n.unlisted })
}

// pick returns the name of a column, which is zero if there is none. A name in lower case also finds a column with capitals.
func pick(names []name, column sql.Name) (name, error) {
	found := lists.Filter(names, func(n name) bool { return n.column == column.Text })
	expected := "the name of its relation before it"
	if found == nil {
		found = lists.Filter(names, func(n name) bool { return strings.ToLower(n.column) == column.Text })
		if spellings := slices.Compact(columnsOf(found)); len(spellings) > 1 {
			expected = `"` + strings.Join(spellings, `" or "`) + `", in quotes`
		}
	}
	switch len(found) {
	case 0:
		return name{}, nil
	case 1:
		return found[0], nil
	}
	return name{}, sql.Errorf(column, ambiguousColumn, expected, "column reference %q is ambiguous", column.Text)
}

func columnsOf(names []name) []string {
	return lists.Map(names, func(n name) string { return n.column })
}

// split returns the names of a column and of its relation, without a schema and a database.
func split(c *sql.Column) (relation, column sql.Name) {
	last := len(c.Path) - 1
	switch {
	case last > 1 && !pgcatalog.IsSchema(c.Path[last-2].Text):
		relation = sql.Name{Pos: c.Pos, Text: c.Path[last-2].Text + "." + c.Path[last-1].Text}
	case last > 0:
		relation = c.Path[last-1]
	}
	return relation, c.Path[last]
}

// resolve returns what a column stands for in this level. That is zero if it may be of an outer one.
func (l *level) resolve(c *sql.Column) (name, error) {
	if n, ok := l.resolved[c]; ok {
		return n, nil
	}
	relation, column := split(c)
	names := under(l.visible, relation.Text)
	n, err := pick(names, column)
	if err == nil && n.expr == nil {
		n, err = l.implied(c, names)
	}
	if err == nil && n.expr == nil && relation.Text != "" && names != nil {
		err = l.unknown(c)
	}
	if err == nil {
		l.resolved[c] = n
	}
	return n, err
}

// implied returns what a name stands for that is none of some columns, which are those of its relation. That is zero if there is nothing.
func (l *level) implied(c *sql.Column, names []name) (name, error) {
	last := c.Path[len(c.Path)-1]
	if last.Text == windowTime && names != nil {
		end, err := pick(names, sql.NameAt(last, windowEnd))
		if err != nil || end.expr == nil {
			return name{}, err
		}
		return name{column: windowTime, expr: lastMillisecond(placed(end.expr, c))}, nil
	}
	if len(c.Path) > 1 {
		return l.nested(c)
	}
	if own := under(l.visible, last.Text); own != nil && own[0].whole && !l.outer.knows(c) {
		return name{column: last.Text, expr: own[0].expr}, nil
	}
	return name{}, nil
}

// maxNameParts bounds the work on a name with dots.
const maxNameParts = 16

// nested finds a column that has dots in its name, as "user.id" has, or a member of a column of rows.
func (l *level) nested(c *sql.Column) (name, error) {
	for skipped, relation := range []string{"", c.Path[0].Text} {
		names := under(l.visible, relation)
		for end := min(len(c.Path), maxNameParts); end > skipped; end-- {
			n, err := pick(names, sql.NameAt(c, sql.Dotted(c.Path[skipped:end])))
			s, members := l.slotOf(n.expr), c.Path[end:]
			if err != nil && len(members) == 0 {
				return n, err
			}
			if s == nil || (len(members) > 0 && s.Type.Member(members[0].Written) < 0) {
				continue
			}
			for _, member := range members {
				n = name{column: member.Text, expr: sql.MemberOf(placed(n.expr, c), member)}
			}
			return n, nil
		}
	}
	return name{}, nil
}

// slotOf returns the slot that an expression is, or nil.
func (l *level) slotOf(e sql.Expr) *slot {
	switch e := e.(type) {
	case *sql.Column:
		n, _ := l.resolve(e) // its translation reports the error
		return l.slotOf(n.expr)
	case *sql.Ref:
		return e.To.(*slot)
	}
	return nil
}

func (l *level) unknown(c *sql.Column) error {
	relation, column := split(c)
	names := columnsOf(under(l.visible, relation.Text))
	switch {
	case len(names) == 0 && relation.Text != "":
		return sql.NotInFrom(relation, relation.Text)
	case len(names) == 0:
		return sql.NoColumn(c, column.Text, nil, "FROM and a job or table, or a text in single quotes")
	}
	return sql.NoColumn(c, column.Text, names, "one of "+strings.Join(names, ", "))
}

// item is one column of the result.
type item struct {
	name   string
	expr   sql.Expr
	before []sql.Item // those whose aliases it may use
}

// maxItems is PostgreSQL's limit on a select list.
const maxItems = 1664

// items returns the select list, with a relation's columns for each star.
func (l *level) items(s *sql.Select) (items []item, err error) {
	for i, it := range s.Items {
		star, ok := it.Expr.(*sql.Star)
		switch {
		case !ok:
			items = append(items, item{cmp.Or(it.As.Text, l.nameOf(it.Expr), weakNameOf(it.Expr)), it.Expr, s.Items[:i]})
		case l.leaves == 0:
			return nil, sql.Errorf(star, sql.Syntax, "FROM and a job or table", "SELECT * with no tables specified is not valid")
		case star.Of.Text != "" && under(l.visible, star.Of.Text) == nil:
			return nil, sql.NotInFrom(star, star.Of.Text)
		default:
			for _, n := range listedUnder(l.visible, star.Of.Text) {
				items = append(items, item{name: n.column, expr: placed(n.expr, star)})
			}
		}
		if len(items) > maxItems {
			return nil, sql.Errorf(it.Expr, sql.TooComplex, "", "the select list has more than %d columns", maxItems)
		}
	}
	return items, nil
}

// nameOf returns the name that PostgreSQL takes from a column or a function for an item without AS, or "".
func (l *level) nameOf(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Column:
		n, _ := l.resolve(e) // its translation reports the error
		return cmp.Or(n.column, e.Path[len(e.Path)-1].Text)
	case *sql.Ref:
		return l.slotOf(e).Name
	case *sql.Subquery:
		return l.nameOfSubquery(e)
	case *sql.Call:
		return e.Name
	case *sql.Cast:
		return l.nameOf(e.X)
	case *sql.Index:
		if e.Dot {
			return e.At.(*sql.Literal).Text
		}
		return l.nameOf(e.X)
	case *sql.Case:
		return l.nameOf(e.Else)
	case *sql.Binary:
		if e.Op == "AT TIME ZONE" {
			return "timezone"
		}
	}
	return ""
}

func (p *planner) nameOfSubquery(e *sql.Subquery) string {
	s := e.Query
	for s.Compound != nil {
		s = s.Compound.Left
	}
	switch {
	case e.Exists:
		return "exists"
	case e.Array:
		return "array"
	case e.In != nil || s.Items == nil:
		return ""
	}
	first := s.Items[0]
	return cmp.Or(first.As.Text, p.level(surroundings{}).nameOf(first.Expr), weakNameOf(first.Expr))
}

// typeNames has PostgreSQL's own names for the types that the standard names otherwise.
var typeNames = map[string]string{
	"boolean": "bool", "smallint": "int2", "int": "int4", "integer": "int4", "bigint": "int8", "real": "float4", "float": "float8",
	"double precision": "float8", "decimal": "numeric", "dec": "numeric", "character varying": "varchar",
	"timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz",
}

// weakNameOf returns the name of an item for which nameOf has none.
func weakNameOf(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Cast:
		if e.To.Name == "array" {
			return weakNameOf(&sql.Cast{To: e.To.Parts[0].Type})
		}
		return cmp.Or(typeNames[e.To.Name], e.To.Name)
	case *sql.Interval:
		return "interval"
	case *sql.Case:
		return "case"
	}
	return sql.Anonymous
}
