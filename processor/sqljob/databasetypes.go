package sqljob

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file lets a source declare its columns as PostgreSQL and MySQL do.

// synonyms has the types whose values mean in a job what they mean in their database. An enum or a range sorts otherwise than its
// text, so its author has to choose TEXT.
var synonyms = map[string]string{
	"smallserial": "smallint", "serial": "int", "bigserial": "bigint", "mediumint": "int", "year": "int",
	"tinyint unsigned": "int", "smallint unsigned": "int", "mediumint unsigned": "int", "int unsigned": "bigint", "integer unsigned": "bigint",
	"decimal unsigned": "decimal", "float unsigned": "float", "double unsigned": "double",
	"tinytext": "text", "mediumtext": "text", "longtext": "text", "datetime": "timestamp", "cidr": "inet",
	"bytes": "bytea", "binary": "bytea", "varbinary": "bytea", "tinyblob": "bytea", "blob": "bytea", "mediumblob": "bytea", "longblob": "bytea",
}

// ownType returns a declared type under the name that expressions know it by.
func (s *source) ownType(t sql.Type) sql.Type {
	if t.Name == "datetime" && t.Args == nil && s.readsDebezium() { // MySQL's has whole seconds, which Debezium writes as milliseconds
		t.Args = []int{3}
	}
	t.Name = cmp.Or(synonyms[t.Name], t.Name)
	switch {
	case t.Parts != nil:
		t.Parts = lists.Map(t.Parts, func(part sql.ColumnDef) sql.ColumnDef {
			part.Type = s.ownType(part.Type)
			if isWide(part.Type) {
				part.Type.Args = nil
			}
			return part
		})
	case t.Name == "bit" && (t.Args == nil || t.Args[0] == 1):
		t.Name, t.Args = "boolean", nil
	case isDecimal(t) && len(t.Args) == 2 && (t.Args[1] < 0 || t.Args[1] > min(t.Args[0], plan.MaxPrecision)), isWide(t) && t.Args[0] > crdt.MaxDecimalDigits:
		t.Args = nil // its values have their own places
	}
	return t
}

func isDecimal(t sql.Type) bool { return t.Name == "decimal" || t.Name == "dec" || t.Name == "numeric" }

// isWide reports whether a type is a decimal of more digits than Parquet, Avro and casts have.
func isWide(t sql.Type) bool { return isDecimal(t) && t.Args != nil && t.Args[0] > plan.MaxPrecision }

// wideColumn declares a column of numbers that no other type holds, or returns nil.
func (s *source) wideColumn(def sql.ColumnDef) *column {
	field, t := def.Name.Written, def.Type
	var name string
	x := scalar.Call("decimal", sqltype.Type{Kind: sqltype.Decimal}, s.reference(field), scalar.Whole(0))
	switch {
	case isWide(t):
		name = fmt.Sprintf("decimal(%d,%d)", t.Args[0], slices.Concat(t.Args, []int{0})[1])
		x = scalar.OfField(s.reference(field).As(sqltype.Type{Kind: sqltype.Decimal, Scale: -1}))
	case t.Name == "bigint unsigned" && s.format == "csv":
		name = "decimal(20,0)"
	case t.Name == "bigint unsigned":
		name = string(plan.UnsignedForm)
	case t.Name == "bit" && t.Args[0] <= 64 && s.format != "csv":
		name = string(plan.BitsForm)
	default:
		return nil
	}
	s.appendTo(mapping(def.Name, "columns"), text(t, field, name))
	return &column{Expr: x, field: field}
}

// textualNode returns a BYTEA, a UUID or a TIME as a job file has it.
func (s *source) textualNode(name string, written sql.Type, t sqltype.Type) *node {
	switch unit := s.timeOfDayUnit(written); {
	case t.Kind == sqltype.Bytes:
		return text(written, name, string(plan.BytesForm))
	case t.Kind != sqltype.TimeOfDay:
		return text(written, name, string(plan.UUIDForm))
	case unit != "":
		return mapping(written, name, mapping(written, string(plan.TimeOfDayForm), text(written, "unit", unit)))
	}
	return text(written, name, string(plan.TimeOfDayForm))
}

func (s *source) readsDebezium() bool {
	return strings.HasPrefix(s.envelope, "debezium")
}

// ofColumn adds the column's name to an error about its type.
func ofColumn(def sql.ColumnDef, err error) error {
	if e, ok := errors.AsType[*sql.Error](err); ok {
		e.What = fmt.Sprintf("column %q: %s", strict.Shorten(def.Name.Written), e.What)
	}
	return err
}
