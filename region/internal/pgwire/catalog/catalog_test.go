package catalog

import (
	"context"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

type source []query.Relation

func (s source) Relations(context.Context) ([]query.Relation, error) { return s, nil }

var shop = source{
	{Name: "Top-10", Columns: []query.Column{{Name: "order", Type: scalar.Type{Kind: scalar.Int}}, {Name: "at", Type: scalar.Type{Kind: scalar.Time}}}},
	{Name: "a_pipe", NoRows: "it is a pipe"},
	{Name: "a_table", Table: true},
	{Name: "a.table"},
}

// The real clients send their own queries in jepsen/e2e. These have only what a pattern looks at.
func TestAQueryListsWhatItsConditionsChoose(t *testing.T) {
	const (
		list    = `SELECT n.nspname as "Schema", c.relname as "Name", CASE x WHEN 'a, from' THEN f(1, 2) END as "Type", '' FROM pg_catalog.pg_class c `
		head    = "[Schema Name Type ?column?]"
		columns = `select quote_ident(column_name) as "column", data_type as "type" from information_schema.columns `
	)
	for text, want := range map[string]string{
		list + "WHERE c.relkind IN ('p','r');":                         head + "[public Top-10 job ][public a_table table ][public a.table job ]",
		list + "WHERE c.relkind IN ('v','')":                           head,
		list + `WHERE c.relname OPERATOR(pg_catalog.~) E'^(a\\.t.*)$'`: head + "[public a.table job ]",
		list + "WHERE n.nspname LIKE 'other'":                          head,
		list + "WHERE n.nspname LIKE 'p_blic' AND c.relname LIKE $1":   head + "[public a_table table ]",
		list + "WHERE c.relname OPERATOR(pg_catalog.~) '^(()$'":        head + "error",
		list + "WHERE c.relname OPERATOR(pg_catalog.~) '(abc){1000}'":  head + "error",
		columns + `where quote_ident(table_name) = '"Top-10"'`:         `[column type]["order" bigint][at timestamp with time zone]`,
		list + "; SELECT 1":                                   "no match",
		"SELECT * FROM pg_catalog.pg_class":                   "no match",
		"SELECT 'and (false or ( c.relkind = pg_' FROM rides": "no match",
	} {
		got := "no match"
		if q := Match(text); q != nil {
			got = fmt.Sprint(lists.Map(q.Columns, func(c query.Column) string { return c.Name }))
			for row, err := range q.Rows(t.Context(), shop, query.Session{}, []crdt.Value{crdt.Text(`a\_%`)}[:q.Params]) {
				if err != nil {
					got += "error"
					break
				}
				got += fmt.Sprint(lists.Map(row, crdt.Value.Text))
			}
		}
		if got != want {
			t.Errorf("%s\ngives %s\nwant  %s", text, got, want)
		}
	}
}
