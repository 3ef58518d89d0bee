package query

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// The real clients send their own queries in jepsen/e2e.
func TestAQueryListsWhatItsConditionsChoose(t *testing.T) {
	shop := relations{
		{Name: "Top-10", Columns: []Column{{"order", intType}, {"at", timeType}}},
		{Name: "a-pipe", NoRows: "it is a pipe"},
		{Name: "a_table", Table: true},
		{Name: "order-counts", FromSQL: true, Columns: []Column{{"n", intType}}},
	}
	const list = `SELECT c.oid::regclass, obj_description(c.oid) FROM pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace `
	for _, c := range [][2]string{
		{list + `WHERE relkind IN ('p', 'r')`, `"Top-10",job; a_table,table; "order-counts",job`},
		{list + `WHERE relkind IN ('v', '')`, `order_counts,job`},
		{list + `WHERE relkind IN ('m', '')`, `order_counts,job`},
		{list + `WHERE relkind IN ('m', 'v')`, `order_counts,job`},
		{list + `WHERE relkind IN ('r', 'p', 'v', 'm', 'S', 'f', '')`, `"Top-10",job; a_table,table; order_counts,job`},
		{`SHOW MATERIALIZED VIEWS`, `order_counts`},
		{list + `WHERE nspname LIKE 'other'`, ``},
		{list + `WHERE nspname LIKE 'p_blic' AND relname LIKE 'a\_%'`, `a_table,table`},
		{list + `WHERE relname OPERATOR(pg_catalog.~) '(abc){1000}'`, `22023 `},
		{`SELECT viewname, definition FROM pg_views`, `order_counts,SELECT * FROM "order-counts"`},
		{`SELECT relkind FROM pg_class WHERE oid = 'order_counts'::regclass`, `v`},
		{`SELECT attname FROM pg_attribute WHERE attrelid = 'public.order_counts'::regclass`, `n`},
		{`SELECT quote_ident(column_name), data_type FROM information_schema.columns WHERE table_name = 'Top-10'`, `"order",bigint; at,timestamp with time zone`},
		{`SELECT current_setting(name), has_table_privilege('a_table', 'insert') FROM pg_settings`, `160000,false`},
		{`SELECT * FROM pg_catalog.pg_locks`, `42P01 `},
	} {
		got := answer(shop, c[0])
		if isCode := strings.HasSuffix(c[1], " "); got != c[1] && !(isCode && strings.HasPrefix(got, c[1])) {
			t.Errorf("%s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

func TestAStarListsOnlyAViewsOwnColumnsAndNamesFindTheOthers(t *testing.T) {
	job := func(name, column string, value, revision int64) Relation {
		columns := []Column{{"window_end", timeType}, {"k", intType}, {column, intType}, {"revision", intType}}
		r := holding(name, columns, [][]crdt.Value{{crdt.Null(), crdt.Int(1), crdt.Int(value), crdt.Int(revision)}}, nil)
		r.Own = []int{2, 1}
		return r
	}
	source := relations{job("a", "x", 2, 7), job("b", "y", 3, 8)}
	for text, want := range map[string]string{
		`SELECT * FROM a`: "[[2 1]]",
		`SELECT a.*, revision FROM a WHERE revision = 7`:                          "[[2 1 7]]",
		`SELECT * FROM a NATURAL JOIN b`:                                          "[[1 2 3]]",
		`SELECT q FROM a AS t (p, q)`:                                             "[[1]]",
		`SELECT to_json(a) FROM a`:                                                `[[{"x":2,"k":1}]]`,
		`SELECT attname, attnum FROM pg_attribute WHERE attrelid = 'a'::regclass`: "[[x 1] [k 2]]",
	} {
		rows, err := all(mustPrepare(t, source, text))
		if got := fmt.Sprint(lists.Map(rows, func(row []crdt.Value) []string { return lists.Map(row, plain) })); err != nil || got != want {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}
