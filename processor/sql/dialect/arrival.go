package dialect

import (
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file has Kafka's timestamp stand for the time at which another engine would compute a row.

// clocks has the functions that give that time.
var clocks = []string{"proctime", "now", "current_timestamp", "current_row_timestamp", "localtimestamp", "current_date"}

// timestampColumn declares Kafka's timestamp. In this form, rankings take equal ones in the order of the log.
func timestampColumn(name sql.Name) sql.ColumnDef {
	return sql.ColumnDef{Name: name, Type: sql.Type{Pos: name.Pos, Name: "timestamptz", Args: []int{3}}, Metadata: text(name, "timestamp")}
}

// addArrival is the arrival of a source.
func (s *source) addArrival() *rewrite.Column {
	c := &rewrite.Column{Name: rewrite.UnusedName(rewrite.ArrivedAt, s.columns), Type: s.TypeNamed("timestamptz", 3), Origins: []any{&field{source: s, arrival: true}}}
	s.defs = append(s.defs, timestampColumn(sql.NameAt(s.table.Name, c.Name)))
	s.stamped = true
	return c
}

// goesByProcessingTime reports whether the source's time is that of arrival. A table's changes are in the order of their log anyway.
func (s *source) goesByProcessingTime() bool {
	return s.byArrival && !s.byTimestamp && s.changes == ""
}

// stamp translates a call of a clock.
func (r *result) stamp(sc *rewrite.Scope, c *sql.Call) transpile.Typed {
	x := r.instant(sc, c)
	switch c.Name {
	case "current_date":
		return must(r.Assign(x, sql.Type{Pos: c.Pos, Name: "date"}))
	case "localtimestamp":
		return must(r.Assign(x, sql.Type{Pos: c.Pos, Name: "timestamp", Args: []int{3}}))
	}
	return x
}

// instant returns the time that a clock shows. RisingWave's now() goes on after a row is computed, and takes it back, as Watershed's does.
// Flink reads its clock once for each record.
func (r *result) instant(sc *rewrite.Scope, c *sql.Call) transpile.Typed {
	goesOn := !r.isFlink() && c.Name != "proctime"
	switch {
	case goesOn && sc.Filters:
		return transpile.Typed{Expr: sql.Fill(c, "now()"), Type: r.TypeNamed("timestamptz", 3)}
	case goesOn:
		refuse(c, "a comparison with it in WHERE, ON or HAVING; or a time of the records, such as a column AS PROCTIME()",
			"%s is not supported here: every row would have to be computed again each second", strings.ToUpper(c.Name))
	case sc.Arriving() == nil || (!sc.Stamps && !(sc.Filters && r.isFlink())):
		refuse(c, "a time of the records, such as a column AS PROCTIME(); or a comparison with now() when the rows are read",
			"%s is not supported here: every region must compute the same rows", strings.ToUpper(c.Name))
	}
	r.noteClock(c)
	e, arrived := sc.Arrived(c)
	return transpile.Typed{Expr: e, Type: arrived.Type}
}

func (s *script) noteClock(c *sql.Call) {
	s.stamped = true
	s.note(c, "replaced: %s() by Kafka's timestamp of the record", strings.ToUpper(c.Name))
}
