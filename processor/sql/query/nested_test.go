package query

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// The queries of this file all have salesColumns, so each can stand wherever a relation can.

var salesNames = []string{"window_start", "country", `"shopId"`, "total", "share", "complete"}

var salesName = regexp.MustCompile(`(s\.)?(` + strings.Join(salesNames, "|") + `)`)

// on puts the name of a relation before each column of a text.
func on(relation, text string) string { return salesName.ReplaceAllString(text, relation+".$2") }

// read writes a query of several relations.
func (w writer) read() string {
	const sorted = " ORDER BY 1, 2, 3, 4, 5, 6"
	return "WITH kept AS (SELECT * FROM plans s WHERE " + w.condition(0) + " OR complete) SELECT * FROM (" + w.nested(2, nil) + ") s" +
		w.pick("", "", " WHERE "+w.condition(0)) + sorted
}

// relation writes what can stand after FROM. outer has the relations of the queries around it.
func (w writer) relation(depth int, outer []string) string {
	if depth <= 0 || w.IntN(2) == 0 {
		return w.pick("plans", "plans", "refunds", "kept")
	}
	return "(" + w.nested(depth-1, outer) + ")"
}

func (w writer) nested(depth int, outer []string) string {
	all := strings.Join(salesNames, ", ")
	from := func() string { return " FROM " + w.relation(depth, outer) + " s" }
	switch w.IntN(11) {
	case 0:
		return "SELECT *" + from() + w.pick(" UNION", " INTERSECT", " EXCEPT") + w.pick("", " ALL") + " SELECT *" + from()
	case 1:
		key := w.pick(salesNames...)
		return "SELECT DISTINCT ON (" + key + ") *" + from() + " ORDER BY " + key + ", " + w.sortKey() + ", " + all
	case 2:
		return "SELECT *" + from() + " ORDER BY " + w.sortKey() + w.pick(", "+all+" LIMIT 5 OFFSET 1", " FETCH FIRST 3 ROWS WITH TIES")
	case 3:
		return `SELECT max(window_start) window_start, country, count(*) + grouping(complete, country) "shopId", sum(` + w.pick("", "DISTINCT ") +
			"total) total, percentile_" + w.pick("cont", "disc") + "(0.25) WITHIN GROUP (ORDER BY share) AS share, complete" + from() + " GROUP BY " +
			w.pick("country, complete", "ROLLUP (country, complete)", "CUBE (country, complete)", "country, GROUPING SETS ((), complete, (country, complete))")
	case 4, 5:
		return `SELECT window_start, country, ` + w.windowCall() + ` "shopId", total, share, complete` + from()
	case 6:
		return "WITH kept AS (" + w.joined(depth-1, outer) + ") " + w.joined(depth, outer)
	}
	return w.joined(depth, outer)
}

func (w writer) sortKey() string {
	return w.pick(salesNames...) + w.pick("", " DESC") + w.pick("", " NULLS FIRST", " NULLS LAST")
}

// windowCall orders by all columns wherever ties would leave the answer open.
func (w writer) windowCall() string {
	over := " OVER (" + w.pick("", "PARTITION BY complete ", "PARTITION BY country, share > 1 ")
	whole := over + "ORDER BY " + w.sortKey() + ", " + strings.Join(salesNames, ", ")
	call := w.pick("count(*)", "count(total) FILTER (WHERE complete)", `sum("shopId")`, `min("shopId")`)
	between := func(near, far string) string {
		edges := []string{"UNBOUNDED PRECEDING", far + " PRECEDING", near + " PRECEDING", "CURRENT ROW", near + " FOLLOWING", far + " FOLLOWING", "UNBOUNDED FOLLOWING"}
		first := w.IntN(6)
		return " BETWEEN " + edges[first] + " AND " + w.pick(edges[[]int{1, 1, 1, 3, 4, 4}[first]:]...) + ")"
	}
	return w.pick(
		w.pick(call, "rank()", "dense_rank()")+over+w.pick("", "ORDER BY "+w.sortKey())+")",
		w.pick("row_number()", "ntile(5)", `lag("shopId")`, `lead("shopId", 2, -7)`)+whole+")",
		w.pick(call, call, `first_value("shopId")`, `last_value("shopId")`, `nth_value("shopId", 2)`)+whole+" ROWS"+between("1", "3"),
		call+over+"ORDER BY "+w.sortKey()+" GROUPS"+between("1", "2"),
		call+over+"ORDER BY total"+w.pick("", " DESC", " NULLS FIRST")+" RANGE"+between("0.25", "1"),
		call+over+"ORDER BY window_start"+w.pick("", " DESC")+" RANGE"+between("'1 hour'", "INTERVAL '150 min'"),
	) + "::bigint"
}

func (w writer) alias() string { return fmt.Sprint("t", w.Uint32()>>8) }

// tie writes a comparison between two relations.
func (w writer) tie(a, b string) string {
	x := w.pick(salesNames[:5]...)
	y := x
	if w.IntN(5) == 0 {
		x, y = w.pick(`"shopId"`, "total", "share"), w.pick(`"shopId" + 1`, "total", "share")
	}
	return on(a, x) + w.pick(" = ", " = ", " = ", " = ", " < ", " IS NOT DISTINCT FROM ") + on(b, y)
}

func (w writer) joined(depth int, outer []string) string {
	names := []string{w.alias()}
	from := w.relation(depth, outer) + " " + names[0]
	for i := range w.IntN(3) {
		name := w.alias()
		kind, relation := w.pick("", " LEFT", " RIGHT", " FULL"), w.relation(depth, outer)
		if depth > 0 && w.IntN(6) == 0 {
			kind, relation = w.pick("", " LEFT"), "LATERAL ("+w.nested(depth-1, slices.Concat(outer, names))+")"
		}
		condition := " ON " + w.tie(w.pick(names...), name)
		names = append(names, name)
		condition += w.pick("", "", " AND "+w.test(0, names, outer))
		if i == 0 && w.IntN(4) == 0 {
			condition = " USING (" + w.pick(salesNames...) + ")"
		}
		from += kind + " JOIN " + relation + " " + name + condition
	}
	items := lists.Map(salesNames, func(column string) string { return on(w.pick(names...), column) })
	return "SELECT " + strings.Join(items, ", ") + " FROM " + from + w.pick("", " WHERE "+w.test(depth, names, outer), " WHERE "+w.test(depth, names, outer))
}

// test writes a condition on some relations.
func (w writer) test(depth int, names, outer []string) string {
	name := w.pick(names...)
	if outer != nil && w.IntN(2) == 0 {
		return w.tie(name, w.pick(outer...))
	}
	if depth <= 0 || w.IntN(3) == 0 {
		return w.pick(on(name, w.condition(0)), on(name, w.condition(0)), w.tie(name, w.pick(names...)))
	}
	inner, column := w.alias(), w.pick(salesNames[:5]...)
	known := slices.Concat(outer, names)
	from := " FROM " + w.relation(depth-1, known) + " " + inner + " WHERE " + w.test(depth-1, []string{inner}, known) + ")"
	return w.pick("", "NOT ") + w.pick(
		"EXISTS (SELECT 1"+from,
		on(name, column)+w.pick(" IN", " IN", " > ANY", " <= ALL", " <> ANY")+" (SELECT "+column+from,
		on(name, "("+column+", complete)")+" IN (SELECT "+column+", complete"+from,
		on(name, column)+w.pick(" =", " <")+" (SELECT max("+column+")"+from)
}
