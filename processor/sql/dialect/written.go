package dialect

import (
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has RisingWave's tables without a connector that the script does not fill. Clients write those, here as there.

// isWritten reports whether a table without a connector is such a one, and has nothing that Watershed's own lack.
func (o *options) isWritten() bool {
	t := o.table
	return !o.isFlink() && t.Table && t.Options == nil && t.Watermark == nil && !t.AppendOnly
}

func (o *options) writtenTable() reading {
	o.note(o.table.Name, "replaced: %s by an empty table that INSERT, UPDATE and DELETE write in psql. It holds few rows, "+
		"and an INSERT of a key that it has needs ON CONFLICT", o.table.Name.Written)
	return reading{topics: []sql.Name{{Pos: o.table.Name.Pos}}, format: "json", changes: "debezium", numbered: true, written: true}
}

// defaultOf returns the DEFAULT of one of its columns, or nil. Watershed evaluates that, so it must mean the same in both engines.
func (s *source) defaultOf(column sql.Name) sql.Expr {
	e := s.table.Defaults[column.Text]
	if _, isConstant := e.(*sql.Literal); e != nil && !isConstant && !sql.IsCall(e, "now") && !sql.IsCall(e, "current_timestamp") {
		refuse(e, "a constant or now()", "this DEFAULT is not supported")
	}
	return e
}
