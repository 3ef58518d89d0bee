// Package catalog answers the queries with which PostgreSQL's clients list tables, columns and types. They join system tables, which
// SELECT can't do here, so each is recognised by a pattern.
//
// A pattern says only what a query lists. The columns of the answer are read from the query's select list, and its conditions on names
// from the rest. So one pattern serves the many versions of a client. Every column is text, and null if nothing is known of it.
package catalog

import (
	"context"
	"iter"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// pattern recognises a query by its text, in lower case and with single spaces.
type pattern struct {
	begins, has string
	lists       listing
}

// patterns has the queries that are answered. The first that fits counts.
var patterns = []pattern{
	// psql: \d and \dt, \dn, \l
	{`select n.nspname as "schema", c.relname as "name",`, "from pg_catalog.pg_class c", relations},
	{`select n.nspname as "name",`, "from pg_catalog.pg_namespace n", schemas},
	{`select d.datname as "name",`, "from pg_catalog.pg_database d", databases},
	// psql: \d NAME. It also asks for policies, statistics, publications, parents, children and constraints.
	{"select c.oid, n.nspname, c.relname from pg_catalog.pg_class c", "", relations},
	{"select c.relchecks, c.relkind,", "from pg_catalog.pg_class c", relations},
	{"select a.attname, pg_catalog.format_type(", "from pg_catalog.pg_attribute a", columns},
	{"select pol.polname,", "from pg_catalog.pg_policy", nothing},
	{"select oid, stxrelid", "from pg_catalog.pg_statistic_ext", nothing},
	{"select pubname", "from pg_catalog.pg_publication", nothing},
	{"select c.oid::pg_catalog.regclass", "pg_catalog.pg_inherits", nothing},
	{"select true as sametable,", "from pg_catalog.pg_constraint", nothing},
	{"select conname,", "from pg_catalog.pg_constraint", nothing},
	{"select c.conname,", "from pg_catalog.pg_constraint", nothing},

	// JDBC: getTables for all kinds, for kinds that include TABLE, and for others
	{"select ", "where c.relnamespace = n.oid and (false ) order by", nothing},
	{"select ", "or ( c.relkind = 'r' and n.nspname !~ '^pg_'", relations},
	{"select ", "and (false or ( c.relkind = ", nothing},
	{"select ", "when 'r' then 'system toast table'", relations},
	// JDBC: getColumns, getSchemas, getCatalogs, getPrimaryKeys, getSQLKeywords
	{"select * from (select ", "n.nspname,c.relname,a.attname,a.atttypid,", columns},
	{"select nspname as ", "from pg_catalog.pg_namespace where nspname <> 'pg_toast'", schemas},
	{"select datname as ", "from pg_catalog.pg_database where datallowconn = true", databases},
	{"select result.table_cat", "information_schema._pg_expandarray(", nothing},
	{"select string_agg(word, ',') from pg_catalog.pg_get_keywords()", "", databases},
	// JDBC: a type's name, its class, its number
	{"select n.nspname = any(current_schemas(true)), n.nspname, t.typname from pg_catalog.pg_type t", "", types},
	{"select typinput=", "from pg_catalog.pg_type", types},
	{"select pg_type.oid, typname from pg_catalog.pg_type", "", types},

	// psycopg 2 and 3: types of extensions. SQLAlchemy: has_table and get_table_names
	{"select t.oid, typarray from pg_type t", "", nothing},
	{"select typname as name, oid, typarray as array_oid,", "from pg_type t", nothing},
	{"select pg_catalog.pg_class.relname from pg_catalog.pg_class join pg_catalog.pg_namespace", "", relations},

	// Grafana
	{"select extversion from pg_extension where extname = 'timescaledb'", "", nothing},
	{`select schema_name as "name" from information_schema.schemata`, "", schemas},
	{`select quote_ident(table_name) as "table" from information_schema.tables`, "", relations},
	{"select case when quote_ident(table_schema) in (", `as "table" from information_schema.tables`, relations},
	{`select quote_ident(column_name) as "column", data_type as "type" from information_schema.columns`, "", columns},
}

// maxText bounds a query that can match. The longest of a client has 5 KB.
const maxText = 16 << 10

// Query is a query that was recognised.
type Query struct {
	Columns []query.Column
	Params  int

	lists      listing
	conditions []condition
}

// Match returns the query that a text is, or nil.
func Match(text string) *Query {
	if len(text) > maxText || !strings.Contains(text, "pg_") && !strings.Contains(text, "information_schema") {
		return nil
	}
	plain := strings.ToLower(strings.Join(strings.Fields(text), " "))
	p, ok := lists.Find(patterns, func(p pattern) bool { return strings.HasPrefix(plain, p.begins) && strings.Contains(plain, p.has) })
	if !ok {
		return nil
	}
	names, rest, ok := selectList(text)
	if !ok || !Mentions(rest) {
		return nil
	}
	return &Query{
		Columns: lists.Map(names, func(name string) query.Column { return query.Column{Name: name, Type: scalar.Type{Kind: scalar.Text}} }),
		Params:  countParams(text), lists: p.lists, conditions: conditionsOf(rest),
	}
}

// Rows answers the query. args has a value for each parameter. An error is the last item.
func (q *Query) Rows(ctx context.Context, source query.Source, s query.Session, args []crdt.Value) iter.Seq2[[]crdt.Value, error] {
	return func(yield func([]crdt.Value, error) bool) {
		items, err := q.lists(ctx, source, s)
		for _, c := range q.conditions {
			if err == nil {
				items, err = c.filter(items, args)
			}
		}
		if err != nil {
			yield(nil, err)
			return
		}
		for _, item := range items {
			if !yield(lists.Map(q.Columns, func(c query.Column) crdt.Value { return item.value(c.Name) }), nil) {
				return
			}
		}
	}
}
