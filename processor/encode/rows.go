package encode

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/times"
)

// Rows writes the rows of a job with a schema that it derives from the job's columns. It is immutable and safe for
// concurrent use.
//
// Consumers and registries keep these schemas, and outlets read their own rows back: a change must stay compatible with what was written.
type Rows struct {
	Schema       *schema.Schema // its first type is that of rows
	keys, values []plan.RowColumn
	staged       bool // rows have the fields shard and sweep
}

// branches holds the kinds, besides null, that a column's values can have.
var branches = map[plan.RowType][]schema.Kind{
	plan.RowBool: {schema.Bool}, plan.RowInt: {schema.Long}, plan.RowFloat: {schema.Double}, plan.RowText: {schema.String},
	plan.RowNumber: {schema.Long, schema.Double}, plan.RowAny: anyKinds,
	plan.RowDecimal: {schema.Bytes}, plan.RowList: {schema.String}, plan.RowTime: {schema.Long},
}

// anyKinds are in the order of the fields of Protobuf's message Value.
var anyKinds = []schema.Kind{schema.Bool, schema.Long, schema.Double, schema.String}

// NewRows returns the writer of a job's rows.
func NewRows(stage *plan.Stage, format schema.Format) (*Rows, error) {
	r := &Rows{keys: stage.KeyColumns(), values: stage.ValueColumns(), staged: stage.Plan.Revises()}
	text := r.avroSchema()
	if format == schema.Protobuf {
		text = r.protobufSchema()
	}
	var err error
	r.Schema, err = schema.Parse(format, []schema.File{{Name: "row." + format.String(), Text: text}})
	return r, err
}

// Append appends a row, without a header. A retraction has null for its aggregates. It fails for a value that is not of its column's type.
func (r *Rows) Append(b []byte, row *rows.Row) ([]byte, error) {
	if r.Schema.Format == schema.Protobuf {
		return r.appendProtobuf(b, row)
	}
	return r.appendAvro(b, row)
}

// AppendShard completes the row of a later stage, which Append has begun, with the fields shard and sweep.
func (r *Rows) AppendShard(b []byte, shard string, row *rows.Row, sweep bool) []byte {
	if r.Schema.Format == schema.Protobuf {
		if b = appendField(b, 7, crdt.Text(shard)); sweep {
			b = appendMessage(b, 8, appendTimestamp(nil, row.Sweep))
		}
		return b
	}
	if b = append(binary.AppendVarint(b, int64(len(shard))), shard...); sweep {
		return binary.AppendVarint(append(b, 2), row.Sweep)
	}
	return append(b, 0)
}

// bounds returns the bounds of a row's window as in its JSON: within the years 1 to 9999.
func bounds(row *rows.Row) [2]int64 {
	const first, last = -62135596800000, 253402300799999
	return [2]int64{min(max(row.Start, first), last), min(max(row.End, first), last)}
}

func valueOf(row *rows.Row, i int) crdt.Value {
	if row.Hidden {
		return crdt.Null()
	}
	return row.Values[i]
}

// fit converts a non-null value to its column's form, and returns the index of its kind among the column's kinds.
func fit(c plan.RowColumn, v crdt.Value) (crdt.Value, int, error) {
	form := formIn(c, v)
	kind := schema.String
	switch form.Kind() {
	case crdt.KindBool:
		kind = schema.Bool
	case crdt.KindInt:
		kind = schema.Long
	case crdt.KindFloat:
		kind = schema.Double
	case crdt.KindDecimal:
		kind = schema.Bytes
	}
	i := slices.Index(branches[c.Type], kind)
	if i < 0 {
		return v, 0, fmt.Errorf("column %s is of type %s, and holds %.40s, a value that can't be encoded as that type", c.Name, c.Type, v.AppendJSON(nil))
	}
	return form, i, nil
}

// formIn returns a value as a column has it: a time as milliseconds, a list as JSON, and a number that the column has no kind for as
// the nearest float.
func formIn(c plan.RowColumn, v crdt.Value) crdt.Value {
	switch kind := v.Kind(); {
	case kind == crdt.KindText && c.Type == plan.RowTime:
		if micros, ok := MicrosOf(v); ok {
			return crdt.Int(millisOf(micros))
		}
	case kind == crdt.KindText && c.Type == plan.RowFloat:
		if f, ok := special.Number(v.Text()); ok {
			return crdt.Float(f)
		}
	case kind == crdt.KindList:
		return crdt.Text(string(v.AppendJSON(nil)))
	case kind == crdt.KindDecimal && c.Type == plan.RowDecimal && v.Scale() == c.Scale:
		return v
	case kind == crdt.KindDecimal && c.Type != plan.RowFloat && v.Canonical().Kind() == crdt.KindInt:
		return v.Canonical()
	case kind == crdt.KindDecimal, kind == crdt.KindBig, kind == crdt.KindInt && c.Type == plan.RowFloat:
		return crdt.Float(v.NearestFloat())
	}
	return v
}

// keyOf returns a member of a row's key. If its type is unknown, a decimal that equals no integer or float is its digits, so that long
// ids stay different.
func (r *Rows) keyOf(row *rows.Row, i int) crdt.Value {
	v := row.KeyValues[i]
	if v.Kind() == crdt.KindDecimal && r.keys[i].Type == plan.RowAny && v.Canonical().Kind() == crdt.KindDecimal {
		return crdt.Text(string(v.AppendJSON(nil)))
	}
	return v
}

// avroBranch returns the type of a column's values of one kind.
func avroBranch(c plan.RowColumn, k schema.Kind) string {
	switch c.Type {
	case plan.RowDecimal:
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precisionOf(c.Scale), c.Scale)
	case plan.RowTime:
		return avroTime
	}
	return strconv.Quote((&schema.Type{Kind: k}).String())
}

const avroTime = `{"type":"long","logicalType":"timestamp-millis"}`

func (r *Rows) avroSchema() string {
	fields := func(columns []plan.RowColumn) (out []string) {
		for _, c := range columns {
			union := `"null"`
			for _, k := range branches[c.Type] {
				union += "," + avroBranch(c, k)
			}
			out = append(out, fmt.Sprintf(`{"name":%q,"type":[%s],"default":null}`, sinks.SchemaName(c.Name), union))
		}
		return out
	}
	const bound = `"type":["null",` + avroTime + `],"default":null}`
	var shard string
	if r.staged {
		shard = `,{"name":"shard","type":"string"},{"name":"sweep",` + bound
	}
	return `{"type":"record","name":"Row","namespace":"watershed","fields":[{"name":"window_start",` + bound + `,{"name":"window_end",` + bound +
		`,{"name":"key","type":{"type":"record","name":"Key","fields":[` + strings.Join(fields(r.keys), ",") + `]}},` +
		strings.Join(append(fields(r.values), `{"name":"revision","type":"long"},{"name":"complete","type":"boolean"},{"name":"retracted","type":"boolean"}`), ",") +
		shard + `]}`
}

func (r *Rows) appendAvro(b []byte, row *rows.Row) (_ []byte, err error) {
	for _, ms := range bounds(row) {
		if row.Global() {
			b = append(b, 0)
		} else {
			b = binary.AppendVarint(append(b, 2), ms)
		}
	}
	for i := 0; i < len(r.keys) && err == nil; i++ {
		b, err = appendUnion(b, r.keys[i], r.keyOf(row, i))
	}
	for i := 0; i < len(r.values) && err == nil; i++ {
		b, err = appendUnion(b, r.values[i], valueOf(row, i))
	}
	b = binary.AppendVarint(b, int64(row.Revision))
	return append(b, byte(protowire.EncodeBool(row.Complete && !row.Hidden)), byte(protowire.EncodeBool(row.Hidden))), err
}

func appendUnion(b []byte, c plan.RowColumn, v crdt.Value) ([]byte, error) {
	if v.IsNull() {
		return append(b, 0), nil
	}
	v, branch, err := fit(c, v)
	b = binary.AppendVarint(b, int64(branch+1))
	switch v.Kind() {
	case crdt.KindBool:
		return append(b, byte(protowire.EncodeBool(v.Bool()))), err
	case crdt.KindInt:
		return binary.AppendVarint(b, v.Int()), err
	case crdt.KindFloat:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(v.Float())), err
	case crdt.KindDecimal:
		units := twosComplement(v.BigUnits(), 0)
		return append(binary.AppendVarint(b, int64(len(units))), units...), err
	}
	return append(binary.AppendVarint(b, int64(len(v.Text()))), v.Text()...), err
}

// firstValue is the field number of a row's first aggregate. Lower numbers are for the fields that every row has.
const firstValue = 10

var protobufTypes = map[plan.RowType]string{
	plan.RowBool: "optional bool", plan.RowInt: "optional int64", plan.RowFloat: "optional double", plan.RowText: "optional string",
	plan.RowDecimal: ".confluent.type.Decimal", plan.RowList: "optional string", plan.RowTime: ".google.protobuf.Timestamp",
}

// decimalOptions is where Confluent's converters look for the precision and the scale of a field.
const decimalOptions = ` [(confluent.field_meta) = {params: [{key: "precision", value: "%d"}, {key: "scale", value: "%d"}]}]`

func (r *Rows) protobufSchema() string {
	var imports string
	fields := func(columns []plan.RowColumn, first int) (out string) {
		for i, c := range columns {
			var options string
			if c.Type == plan.RowDecimal {
				options = fmt.Sprintf(decimalOptions, precisionOf(c.Scale), c.Scale)
				imports = "import \"confluent/meta.proto\";\nimport \"confluent/type/decimal.proto\";\n"
			}
			out += fmt.Sprintf("  %s %s = %d%s;\n", cmp.Or(protobufTypes[c.Type], ".watershed.Value"), sinks.SchemaName(c.Name), first+i, options)
		}
		return out
	}
	values, keys := fields(r.values, firstValue), fields(r.keys, 1)
	if r.staged {
		values = "  string shard = 7;\n  .google.protobuf.Timestamp sweep = 8;\n" + values
	}
	return `syntax = "proto3";
package watershed;
` + imports + `import "google/protobuf/timestamp.proto";

message Row {
  .google.protobuf.Timestamp window_start = 1;
  .google.protobuf.Timestamp window_end = 2;
  .watershed.Key key = 3;
  int64 revision = 4;
  bool complete = 5;
  bool retracted = 6;
` + values + "}\n\nmessage Key {\n" + keys + `}

message Value {
  oneof kind {
    bool bool_value = 1;
    int64 int_value = 2;
    double float_value = 3;
    string text_value = 4;
  }
}
`
}

func (r *Rows) appendProtobuf(b []byte, row *rows.Row) (_ []byte, err error) {
	var space [128]byte
	for i, ms := range bounds(row) {
		if !row.Global() {
			b = appendMessage(b, i+1, appendTimestamp(space[:0], ms))
		}
	}
	key := space[:0]
	for i := 0; i < len(r.keys) && err == nil; i++ {
		key, err = appendColumn(key, i+1, r.keys[i], r.keyOf(row, i))
	}
	b = appendField(appendMessage(b, 3, key), 4, crdt.Int(int64(row.Revision)))
	if row.Hidden {
		b = appendField(b, 6, crdt.Bool(true))
	} else if row.Complete {
		b = appendField(b, 5, crdt.Bool(true))
	}
	for i := 0; i < len(r.values) && err == nil; i++ {
		b, err = appendColumn(b, firstValue+i, r.values[i], valueOf(row, i))
	}
	return b, err
}

func appendColumn(b []byte, number int, c plan.RowColumn, v crdt.Value) ([]byte, error) {
	if v.IsNull() {
		return b, nil
	}
	given := v
	v, _, err := fit(c, v)
	var space [64]byte
	switch {
	case err != nil:
		return b, err
	case c.Type == plan.RowDecimal:
		return appendMessage(b, number, appendConfluentDecimal(space[:0], v)), nil
	case c.Type == plan.RowTime && !times.InRange(v.Int()):
		return b, fmt.Errorf("column %s holds %.40s, and a Timestamp of Protobuf has only the years 1 to 9999", c.Name, given.Text())
	case c.Type == plan.RowTime:
		return appendMessage(b, number, appendTimestamp(space[:0], v.Int())), nil
	case len(branches[c.Type]) == 1:
		return appendField(b, number, v), nil
	}
	_, kind, _ := fit(plan.RowColumn{Type: plan.RowAny}, v) // it holds everything
	return appendMessage(b, number, appendField(space[:0], kind+1, v)), nil
}

// appendTimestamp appends the fields of google.protobuf.Timestamp.
func appendTimestamp(b []byte, ms int64) []byte {
	milli := (ms%1000 + 1000) % 1000
	return appendField(appendField(b, 1, crdt.Int((ms-milli)/1000)), 2, crdt.Int(milli*1e6))
}

func appendMessage(b []byte, number int, fields []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, protowire.Number(number), protowire.BytesType), fields)
}

func appendField(b []byte, number int, v crdt.Value) []byte {
	switch n := protowire.Number(number); v.Kind() {
	case crdt.KindBool:
		return protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), protowire.EncodeBool(v.Bool()))
	case crdt.KindInt:
		return protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), uint64(v.Int()))
	case crdt.KindFloat:
		return protowire.AppendFixed64(protowire.AppendTag(b, n, protowire.Fixed64Type), math.Float64bits(v.Float()))
	default:
		return protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), v.Text())
	}
}
