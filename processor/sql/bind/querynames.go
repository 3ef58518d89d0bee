package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

// This file has the rules for names that only a query has. It reads stored rows, whose names no declaration has spelled for it: a job's
// may have dashes, and a column's capitals. It may also name the columns of outer queries anywhere.

// resolve returns the columns of a name in the nearest query that has any. n has the relations of the innermost one.
func resolve(name *sql.Column, n namespace, around []namespace) []mention {
	levels := append(slices.Clip(around), n)
	relation, _ := qualifierOf(name)
	for _, level := range slices.Backward(levels) {
		if found := level.lookUpInQuery(name); found != nil || level.named(relation.Text) != nil {
			return found
		}
	}
	if len(name.Path) > 1 {
		return nil
	}
	for _, level := range slices.Backward(levels) {
		if own := level.named(name.Path[0].Text); own != nil && own[0].isValue {
			return []mention{{placed(sql.Item{Expr: own[0].items[0].Expr, As: name.Path[0]}, name.Pos), own[0]}}
		}
	}
	if name.Path[0].Text == "user" {
		return []mention{{Item: sql.Item{Expr: sql.CallAt(name, "user"), As: name.Path[0]}}}
	}
	return nil
}

// qualifierOf returns the names of a column and of its relation, without a schema and a database.
func qualifierOf(name *sql.Column) (relation, column sql.Name) {
	path, last := name.Path, len(name.Path)-1
	switch {
	case last > 1 && !pgcatalog.IsSchema(path[last-2].Text):
		relation = sql.NameAt(name, sql.Dotted(path[last-2:last]))
	case last > 0:
		relation = path[last-1]
	}
	return relation, path[last]
}

// named returns the relations that a name may stand before. An underscore may stand for a dash, which would need quotes.
func (n namespace) named(name string) namespace {
	undashed := func(name string) string { return strings.ReplaceAll(name, "-", "_") }
	return lists.Filter(n, func(r *relation) bool { return len(r.names) > 0 && undashed(r.names[0]) == undashed(name) })
}

// lookUpInQuery is lookUp for a query. There a relation's name takes precedence over a column that has members.
func (n namespace) lookUpInQuery(name *sql.Column) []mention {
	relation, column := qualifierOf(name)
	if own := n.named(relation.Text); own != nil {
		alone := *own[0]
		alone.merged = nil
		if found := (namespace{&alone}).lookUpImplied(name.Pos, []sql.Name{column}); found != nil {
			return found
		}
	}
	if own := n.named(name.Path[0].Text); own != nil && len(name.Path) > 1 {
		return n.lookUpImplied(name.Pos, slices.Concat([]sql.Name{sql.NameAt(name, own[0].names[0])}, name.Path[1:]))
	}
	return n.lookUpImplied(name.Pos, name.Path)
}

// lookUpImplied is lookUp that also finds a column with capitals by its name in lower case, and window_time wherever there is a window_end.
func (n namespace) lookUpImplied(at sql.Pos, path []sql.Name) (found []mention) {
	if found = n.lookUp(&sql.Column{Pos: at, Path: path}); found != nil {
		return found
	}
	for first := range min(len(path), 2) { // it may follow its relation's name, and may have dots or members
		for _, end := range []int{len(path), first + 1} {
			for _, spelled := range n.spellings(sql.Dotted(path[first:end])) {
				found = append(found, n.lookUp(&sql.Column{Pos: at, Path: slices.Concat(path[:first], []sql.Name{sql.NameAt(at, spelled)}, path[end:])})...)
			}
			if found != nil {
				return found
			}
		}
	}
	if len(path) > 1 || path[0].Text != logical.WindowTime {
		return nil
	}
	return lists.Map(n.lookUpImplied(at, []sql.Name{sql.NameAt(at, logical.WindowEnd)}), func(end mention) mention {
		return mention{sql.Item{Expr: logical.LastMillisecond(end.Expr), As: path[0]}, end.of}
	})
}

// spellings returns the different names of columns that are some name in lower case.
func (n namespace) spellings(lower string) (names []string) {
	for _, r := range n {
		for _, items := range [][]sql.Item{r.items, r.hidden} {
			for _, item := range items {
				if name := item.As.Text; strings.ToLower(name) == lower && !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// noColumnInQuery is noColumn for a query. Its relations have no declaration to point to, so the error lists their columns.
func noColumnInQuery(name *sql.Column, n namespace, around []namespace) error {
	relation, column := qualifierOf(name)
	if relation.Text != "" {
		all := slices.Concat(append(slices.Clip(around), n)...).named(relation.Text)
		if all == nil {
			return sql.NotInFrom(relation, relation.Text)
		}
		n = all[len(all)-1:]
	}
	var known []string
	for _, r := range n {
		known = append(known, lists.Map(slices.Concat(r.items, r.hidden), func(item sql.Item) string { return item.As.Text })...)
	}
	if known == nil {
		return sql.NoColumn(name, column.Text, nil, "FROM and a job or table, or a text in single quotes")
	}
	return sql.NoColumn(name, column.Text, known, "one of "+strings.Join(known, ", "))
}

// resultName returns what PostgreSQL calls an item without AS. Clients go by that, so unlike in a job it never gives way to another name.
func (sc *scope) resultName(e sql.Expr) string { return cmp.Or(sc.ownName(e), nameOfForm(e)) }

// ownName returns the name that an item takes from a column or a function, or "".
func (sc *scope) ownName(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Column:
		if found := resolve(e, sc.names, sc.around); found != nil {
			return found[0].As.Text
		}
		return e.Path[len(e.Path)-1].Text
	case *sql.Subquery:
		return nameOfSubquery(sc.subqueries[e].(*sql.Subquery))
	case *sql.Call:
		return e.Name
	case *sql.Cast:
		return sc.ownName(e.X)
	case *sql.Index:
		if e.Dot {
			return e.At.(*sql.Literal).Text
		}
		return sc.ownName(e.X)
	case *sql.Case:
		return sc.ownName(e.Else)
	case *sql.Binary:
		if e.Op == "AT TIME ZONE" {
			return "timezone"
		}
	}
	return ""
}

func nameOfSubquery(bound *sql.Subquery) string {
	switch columns := bound.Plan.(logical.Node).Columns(); {
	case bound.Exists:
		return "exists"
	case bound.Array:
		return "array"
	case bound.In == nil && len(columns) > 0:
		return columns[0].Name.Text
	}
	return ""
}

// typeNames has PostgreSQL's own names for the types that the standard names otherwise.
var typeNames = map[string]string{
	"boolean": "bool", "smallint": "int2", "int": "int4", "integer": "int4", "bigint": "int8", "real": "float4", "float": "float8",
	"double precision": "float8", "decimal": "numeric", "dec": "numeric", "character varying": "varchar",
	"timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz",
}

// nameOfForm returns the name of an item for which ownName has none.
func nameOfForm(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Cast:
		if e.To.Name == "array" {
			return nameOfForm(&sql.Cast{To: e.To.Parts[0].Type})
		}
		return cmp.Or(typeNames[e.To.Name], e.To.Name)
	case *sql.Interval:
		return "interval"
	case *sql.Case:
		return "case"
	}
	return sql.Anonymous
}
