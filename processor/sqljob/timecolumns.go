package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file reads the columns of a source that hold times.

// timeColumn returns the column of a field that holds times, which are written as the options say.
func (s *source) timeColumn(def sql.ColumnDef, field string) *column {
	c := &column{Expr: scalar.Expr{Type: timestamp}, field: field}
	function, arguments := "timestamp", []scalar.Expr{s.reference(field)}
	form := s.times
	switch own, sure := s.debeziumUnit(def); {
	case sure:
		arguments = append(arguments, scalar.Quoted(own))
	case own != "":
		arguments[0] = scalar.Call("fit_time", timestamp, arguments[0], scalar.Quoted(own))
	case form.unit != "":
		arguments = append(arguments, scalar.Quoted(form.unit))
	case def.Name.Text == s.watermarked: // timestamp() reads the event time as the source does
	case form.layout != "":
		function, arguments = "parse_time", append(arguments, scalar.Quoted(form.layout))
		if form.zone != "" {
			arguments = append(arguments, scalar.Quoted(form.zone))
		}
	case form.isLocal():
		c.needsLayout = true
	}
	if s.keepsMicros(def) {
		c.Type.Micros = true
		function += "_us"
	}
	c.Expr = s.orNull(def, scalar.Call(function, c.Type, arguments...))
	return c
}

// debeziumUnit returns the unit in which Debezium's JSON has a column of times, or "" for any other column and for the event time. It is
// sure of a declared precision that time.unit does not contradict, and else of time.unit. Without either, the database may be
// PostgreSQL, whose default is microseconds, or MySQL.
func (s *source) debeziumUnit(def sql.ColumnDef) (unit string, sure bool) {
	declared := s.times.unit
	switch {
	case s.format != "json", !s.readsDebezium():
		return "", false
	case def.Name.Text == s.watermarked, declared == "s", s.times.layout != "", s.times.zone != "":
		return "", false
	case ofEnvelope(def):
		return cmp.Or(declared, "ms"), true
	case s.eventTimeOwnsUnit():
		declared = ""
	}
	switch {
	case len(def.Type.Args) == 0:
		return cmp.Or(declared, "us"), declared != ""
	case def.Type.Args[0] <= 3:
		return "ms", true
	case def.Type.Args[0] <= 6:
		unit = "us"
	default:
		unit = "ns"
	}
	return unit, declared == "" || declared == unit
}

// eventTimeOwnsUnit reports whether time.unit may be meant for the event time alone, which is metadata, or has a precision of its own.
func (s *source) eventTimeOwnsUnit() bool {
	return slices.ContainsFunc(s.create.Columns, func(def sql.ColumnDef) bool {
		return ofEnvelope(def) || (def.Name.Text == s.watermarked && (def.Metadata != nil || len(def.Type.Args) > 0))
	})
}

// ofEnvelope reports whether a column is a time in milliseconds of Debezium's envelope.
func ofEnvelope(def sql.ColumnDef) bool {
	return strings.HasPrefix(def.Name.Written, "$envelope.") && strings.HasSuffix(def.Name.Written, "ts_ms")
}

// timeOfDayUnit returns the unit of the numbers in a column of type TIME, or "" if it would be a guess.
func (s *source) timeOfDayUnit(t sql.Type) string {
	switch {
	case t.Args != nil && t.Args[0] <= 3:
		return "ms"
	case t.Args != nil && t.Args[0] > 6:
		return "ns"
	case t.Args != nil, s.readsDebezium() && s.times.unit == "":
		return "us"
	}
	return ""
}

// keepsMicros reports whether a column of times has microseconds. Without a precision it does, unless it is the event time, a window's
// bound, or of a coarser unit or layout.
func (s *source) keepsMicros(def sql.ColumnDef) bool {
	switch {
	case len(def.Type.Args) > 0:
		return def.Type.Args[0] > 3
	}
	w := s.create.Watermark
	return (w == nil || w.Column.Text != def.Name.Text) && s.mayHaveMicros(def)
}

// mayHaveMicros reports whether records can have microseconds in a column of times.
func (s *source) mayHaveMicros(def sql.ColumnDef) bool {
	if form := s.times; form.unit == "s" || form.unit == "ms" || (form.layout != "" && !strings.Contains(form.layout, "05")) {
		return false
	}
	return !isBound(def.Name.Text)
}

// hasMicros reports whether an expression is a column of times with microseconds.
func hasMicros(e sql.Expr) bool { return columnOf(e) != nil && columnOf(e).Type.Micros }
