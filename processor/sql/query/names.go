package query

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// schema is the one schema, which holds all relations.
const schema = "public"

// nothing is what a SELECT without FROM reads: one row without columns.
var nothing = Relation{Scan: func(_ context.Context, s Scan) error { return s.Row(nil) }}

// find returns the relation that FROM names. An underscore may stand for a dash, which would need quotes.
func find(ctx context.Context, source Source, from *sql.From) (Relation, error) {
	switch {
	case from == nil:
		return nothing, nil
	case from.Window != nil:
		return Relation{}, sql.Errorf(from.Window, sql.Unsupported, "GROUP BY date_bin(INTERVAL '5' MINUTE, window_start, '2000-01-03'), or a job with these windows",
			"%s is for jobs, not for reads", strings.ToUpper(from.Window.Kind))
	case from.Schema.Text != "" && from.Schema.Text != schema:
		return Relation{}, sql.Errorf(from.Schema, sql.UnknownTable, schema+", which has all jobs and tables", "there is no schema %q", strict.Shorten(from.Schema.Text))
	}
	all, err := candidates(ctx, source, from.Name.Text)
	if err != nil {
		return Relation{}, err
	}
	name := from.Name.Text
	r, ok := lists.Find(all, func(r Relation) bool { return r.Name == name })
	if !ok {
		r, ok = lists.Find(all, func(r Relation) bool { return undashed(r.Name) == name })
	}
	switch {
	case !ok:
		names := lists.Map(all, func(r Relation) string { return undashed(r.Name) })
		return r, sql.Errorf(from.Name, sql.UnknownTable, "", "there is no job or table %q%s", strict.Shorten(name), strict.DidYouMean(name, names))
	case r.NoRows != "":
		return r, sql.Errorf(from.Name, noRows, "", "%s", r.NoRows)
	}
	return r, nil
}

// candidates returns relations among which a name is, or else all.
func candidates(ctx context.Context, source Source, name string) ([]Relation, error) {
	if finder, ok := source.(Finder); ok && !strings.HasSuffix(name, "_table") { // that may be a table with a job's name
		dashed := strings.ReplaceAll(name, "_", "-")
		some, err := finder.Find(ctx, dashed)
		if err != nil || slices.ContainsFunc(some, func(r Relation) bool { return r.Name == dashed }) {
			return some, err
		}
	}
	return source.Relations(ctx)
}

func undashed(name string) string { return strings.ReplaceAll(name, "-", "_") }

// qualifier checks the names before that of a column.
func (q *Query) qualifier(path []sql.Name) error {
	if len(path) == 2 && path[0].Text == schema {
		path = path[1:]
	}
	if len(path) == 0 {
		return nil
	}
	if from := q.sel.From; from != nil && len(path) == 1 && undashed(path[0].Text) == undashed(cmp.Or(from.As.Text, from.Name.Text)) {
		return nil
	}
	return sql.Errorf(path[0], sql.UnknownTable, "", "FROM has no %q", strict.Shorten(path[0].Text))
}

// column returns the index of a column in the relation. A name in lower case also finds a column with capitals, if there is only one.
func (q *Query) column(c *sql.Column) (int, error) {
	last := len(c.Path) - 1
	if err := q.qualifier(c.Path[:last]); err != nil {
		return 0, err
	}
	name, names := c.Path[last].Text, lists.Map(q.relation.Columns, func(c Column) string { return c.Name })
	if i := slices.Index(names, name); i >= 0 {
		return i, nil
	}
	switch like := lists.Filter(names, func(n string) bool { return strings.ToLower(n) == name }); {
	case len(like) == 1:
		return slices.Index(names, like[0]), nil
	case len(like) > 1:
		return 0, sql.Errorf(c, ambiguousColumn, `"`+strings.Join(like, `" or "`)+`", in quotes`, "column %s is ambiguous", name)
	case len(names) == 0:
		return 0, sql.Errorf(c, sql.UnknownColumn, "FROM and a job or table, or a text in single quotes", "unknown column %q", strict.Shorten(name))
	}
	return 0, sql.Errorf(c, sql.UnknownColumn, "one of "+strings.Join(names, ", "), "unknown column %q%s", strict.Shorten(name), strict.DidYouMean(name, names))
}

// item is one column of the result.
type item struct {
	name string
	expr sql.Expr
}

// maxItems is PostgreSQL's limit on a select list.
const maxItems = 1664

// items returns the select list, with a relation's columns for each star.
func (q *Query) items() (items []item, err error) {
	for _, it := range q.sel.Items {
		star, ok := it.Expr.(*sql.Star)
		switch {
		case !ok:
			items = append(items, item{cmp.Or(it.As.Text, q.nameOf(it.Expr), weakNameOf(it.Expr)), it.Expr})
		case q.sel.From == nil:
			return nil, sql.Errorf(star, sql.Syntax, "FROM and a job or table", "* has no columns")
		case star.Of.Text != "" && q.qualifier([]sql.Name{star.Of}) != nil:
			return nil, q.qualifier([]sql.Name{star.Of})
		default:
			for _, c := range q.relation.Columns {
				items = append(items, item{c.Name, &sql.Column{Pos: star.Pos, Path: []sql.Name{{Pos: star.Pos, Text: c.Name}}}})
			}
		}
		if len(items) > maxItems {
			return nil, sql.Errorf(it.Expr, sql.TooComplex, "", "the select list has more than %d columns", maxItems)
		}
	}
	return items, nil
}

// nameOf returns the name that PostgreSQL takes from a column or a function for an item without AS, or "".
func (q *Query) nameOf(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Column:
		if i, err := q.column(e); err == nil {
			return q.relation.Columns[i].Name
		}
	case *sql.Call:
		return e.Name
	case *sql.Cast:
		return q.nameOf(e.X)
	case *sql.Index:
		return q.nameOf(e.X)
	case *sql.Case:
		return q.nameOf(e.Else)
	case *sql.Binary:
		if e.Op == "AT TIME ZONE" {
			return "timezone"
		}
	}
	return ""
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
		return cmp.Or(typeNames[e.To.Name], e.To.Name)
	case *sql.Case:
		return "case"
	}
	return "?column?"
}
