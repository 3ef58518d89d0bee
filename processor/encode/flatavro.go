package encode

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// flatSchema returns the schema of some columns. Its records have the names that Flink gives them: a registry takes no other name into
// a subject that Flink has begun, and a key keeps its bytes only if its schema keeps its id.
func flatSchema(columns []sinks.FlatColumn) string {
	return `{"type":"record","name":"record","namespace":"org.apache.flink.avro.generated","fields":` + flatFields("record", columns) + "}"
}

func flatFields(record string, columns []sinks.FlatColumn) string {
	fields := lists.Map(columns, func(c sinks.FlatColumn) string {
		name, otherwise := sinks.SchemaName(c.Name), `,"default":null`
		if c.NotNull {
			otherwise = ""
		}
		return fmt.Sprintf(`{"name":%q,"type":%s%s}`, name, flatType(record+"_"+name, c), otherwise)
	})
	return "[" + strings.Join(fields, ",") + "]"
}

// flatType returns a column's type. record is its name if it is one.
func flatType(record string, c sinks.FlatColumn) (typ string) {
	switch c.Kind {
	case sqltype.Int:
		typ = `"long"`
		if c.Narrow {
			typ = `"int"`
		}
	case sqltype.Text:
		typ = `"string"`
	case sqltype.Decimal:
		typ = fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, c.Digits, c.Places)
	case sqltype.Date:
		typ = `{"type":"int","logicalType":"date"}`
	case sqltype.Timestamp, sqltype.Timestamptz:
		typ = avroTime
		if c.Places > 3 {
			typ = `{"type":"long","logicalType":"timestamp-micros"}`
		}
	case sqltype.List:
		typ = nestedType(record, c)
	default:
		typ = `"` + c.TypeName() + `"`
	}
	if c.NotNull {
		return typ
	}
	return `["null",` + typ + "]"
}

func nestedType(record string, c sinks.FlatColumn) string {
	switch c.Form {
	case sqltype.ArrayForm:
		return `{"type":"array","items":` + flatType(record, c.Parts[0]) + "}"
	case sqltype.MapForm:
		return `{"type":"map","values":` + flatType(record, c.Parts[0]) + "}"
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":%s}`, record, flatFields(record, c.Parts))
}

// appendAvro appends a value, and reports whether its column can hold it.
func (f *Flat) appendAvro(b []byte, c *sinks.FlatColumn, v crdt.Value) ([]byte, bool) {
	if v.IsNull() {
		return binary.AppendVarint(b, int64(c.NullBranch)), !c.NotNull
	}
	if !c.NotNull {
		b = binary.AppendVarint(b, int64(1-c.NullBranch))
	}
	v, ok := inType(c, v)
	if !ok {
		return b, false
	}
	switch c.Kind {
	case sqltype.Bool:
		return append(b, byte(protowire.EncodeBool(v.Bool()))), true
	case sqltype.Float:
		if near := float32(v.NearestFloat()); c.Narrow {
			return binary.LittleEndian.AppendUint32(b, math.Float32bits(near)), !f.exact || isSpecial(v) || crdt.Compare(crdt.Float(float64(near)), v) == 0
		}
		near := v.NearestFloat()
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(near)), !f.exact || isSpecial(v) || crdt.Compare(crdt.Float(near), v) == 0
	case sqltype.Decimal:
		return appendSized(b, twosComplement(v.BigUnits(), 0)), true
	case sqltype.Text, sqltype.Bytes:
		if c.Symbols != nil {
			symbol := slices.Index(c.Symbols, v.Text())
			return binary.AppendVarint(b, int64(symbol)), symbol >= 0
		}
		return appendSized(b, v.Text()), true
	case sqltype.Timestamp, sqltype.Timestamptz:
		if ms, ok := f.millis(v); c.Places <= 3 {
			return binary.AppendVarint(b, ms), ok
		}
	case sqltype.List:
		return f.appendNestedAvro(b, c, v)
	}
	return binary.AppendVarint(b, v.Int()), true
}

func (f *Flat) appendNestedAvro(b []byte, c *sinks.FlatColumn, v crdt.Value) ([]byte, bool) {
	parts, ok := partsOf(c, v)
	inBlocks := c.Form != sqltype.RowForm
	if inBlocks && len(parts) > 0 {
		b = binary.AppendVarint(b, int64(len(parts)))
	}
	for i := 0; i < len(parts) && ok; i++ {
		if c.Form == sqltype.MapForm {
			b = appendSized(b, parts[i].name)
		}
		b, ok = f.appendAvro(b, parts[i].column, parts[i].value)
	}
	if inBlocks {
		b = append(b, 0)
	}
	return b, ok
}

func appendSized[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendVarint(b, int64(len(s))), s...)
}
