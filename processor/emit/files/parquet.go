package files

import (
	"bytes"
	"fmt"
	"math"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// table is a Parquet file. It gathers plain Go values, which take far less memory than the library's.
type table struct {
	layout *layout
	ranks  []rank
	cells  [][]cell // by column of the job
	text   []byte   // what cells point into
}

// rank has the columns of a row that are not the job's.
type rank struct {
	start, end                  int64 // microseconds
	revision                    uint64
	global, complete, retracted bool
}

// cell is a value in the type of its column: the bits of a number, or a text's offset and size.
type cell struct {
	bits uint64
	size uint32
	set  bool
}

const rankBytes, cellBytes = 32, 16

func newTable(l *layout) *table { return &table{layout: l, cells: make([][]cell, len(l.Columns))} }

func (t *table) add(row *job.Row) (int, error) {
	before := len(t.text)
	for i, c := range t.layout.Columns {
		v := crdt.Null()
		if keys := len(row.KeyValues); i < keys {
			v = row.KeyValues[i]
		} else if !row.Hidden {
			v = row.Values[i-keys]
		}
		converted, ok := t.convert(c.Type, v)
		if !ok {
			t.text = t.text[:before]
			return 0, fmt.Errorf("column %s is of type %s, which can't hold %.60s exactly; declare another one in types", c.Name, c.Type, v.AppendJSON(nil))
		}
		t.cells[i] = append(t.cells[i][:len(t.ranks)], converted) // in the place of a rejected row's
	}
	start, end := row.Bounds()
	t.ranks = append(t.ranks, rank{start.UnixMicro(), end.UnixMicro(), row.Revision, row.Global(), row.Complete && !row.Hidden, row.Hidden})
	return rankBytes + cellBytes*len(t.cells) + len(t.text) - before, nil
}

// convert returns a value in a column's type, unless that would change it.
func (t *table) convert(to string, v crdt.Value) (c cell, ok bool) {
	kind, at := v.Kind(), len(t.text)
	switch {
	case kind == crdt.KindNull:
		return cell{}, true
	case to == "bool":
		if v.Bool() {
			c.bits = 1
		}
		ok = kind == crdt.KindBool
	case to == "int":
		v = v.Canonical() // makes an integer of a whole float
		c.bits, ok = uint64(v.Int()), v.Kind() == crdt.KindInt
	case to == "float" && kind == crdt.KindInt:
		f := float64(v.Int())
		c.bits, ok = math.Float64bits(f), f < 1<<63 && int64(f) == v.Int()
	case to == "float":
		c.bits, ok = math.Float64bits(v.Float()), kind == crdt.KindFloat
	default:
		if to == "text" && (kind == crdt.KindText || kind == crdt.KindRaw) {
			t.text = append(t.text, v.Text()...)
		} else {
			t.text = v.AppendJSON(t.text)
		}
		c.bits, c.size, ok = uint64(at), uint32(len(t.text)-at), true
	}
	c.set = true
	return c, ok
}

// field is a column of the file, and how to get its value in a row.
type field struct {
	name  string
	node  parquet.Node
	value func(row int) parquet.Value
}

// fields returns the file's columns in order. Their encodings are those that every reader knows.
func (t *table) fields() []field {
	repeats := func(n parquet.Node) parquet.Node { return parquet.Encoded(n, &parquet.RLEDictionary) }
	bound := func(name string, of func(*rank) int64) field {
		return field{name, parquet.Optional(repeats(parquet.Timestamp(parquet.Microsecond))), func(i int) parquet.Value {
			if t.ranks[i].global {
				return parquet.NullValue()
			}
			return parquet.Int64Value(of(&t.ranks[i]))
		}}
	}
	fields := []field{bound("window_start", func(r *rank) int64 { return r.start }), bound("window_end", func(r *rank) int64 { return r.end })}
	for i, c := range t.layout.Columns {
		fields = append(fields, t.field(c, t.cells[i]))
	}
	flag, life := parquet.Leaf(parquet.BooleanType), parquet.ByteArrayValue([]byte(t.layout.spec.Life()))
	return append(fields,
		field{"revision", parquet.Int(64), func(i int) parquet.Value { return parquet.Int64Value(int64(t.ranks[i].revision)) }},
		field{"complete", flag, func(i int) parquet.Value { return parquet.BooleanValue(t.ranks[i].complete) }},
		field{"retracted", flag, func(i int) parquet.Value { return parquet.BooleanValue(t.ranks[i].retracted) }},
		field{"epoch", repeats(parquet.Int(64)), func(int) parquet.Value { return parquet.Int64Value(int64(t.layout.spec.Epoch)) }},
		field{"generation", repeats(parquet.String()), func(int) parquet.Value { return life }})
}

func (t *table) field(c column, cells []cell) field {
	node := parquet.String()
	value := func(c cell) parquet.Value { return parquet.ByteArrayValue(t.text[c.bits : c.bits+uint64(c.size)]) }
	switch c.Type {
	case "bool":
		node, value = parquet.Leaf(parquet.BooleanType), func(c cell) parquet.Value { return parquet.BooleanValue(c.bits != 0) }
	case "int":
		node, value = parquet.Int(64), func(c cell) parquet.Value { return parquet.Int64Value(int64(c.bits)) }
	case "float":
		node, value = parquet.Leaf(parquet.DoubleType), func(c cell) parquet.Value { return parquet.DoubleValue(math.Float64frombits(c.bits)) }
	case "json":
		node = parquet.JSON()
	}
	return field{c.Name, parquet.Optional(parquet.Encoded(node, &parquet.Plain)), func(i int) parquet.Value {
		if !cells[i].set {
			return parquet.NullValue()
		}
		return value(cells[i])
	}}
}

// ordered is a group whose fields keep their order. The library's sorts them by name.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

// Fields implements parquet.Node.
func (o ordered) Fields() []parquet.Field { return o.fields }

func schemaOf(fields []field) *parquet.Schema {
	root := ordered{Group: parquet.Group{}}
	for _, f := range fields {
		root.Group[f.name] = f.node
		root.fields = append(root.fields, parquet.Group{f.name: f.node}.Fields()...)
	}
	return parquet.NewSchema("row", root)
}

func (t *table) encode() ([]byte, error) {
	var out bytes.Buffer
	fields := t.fields()
	w := parquet.NewWriter(&out, schemaOf(fields), parquet.Compression(&parquet.Snappy), parquet.DataPageVersion(1))
	values := make([]parquet.Value, 0, 1024)
	for at, to := range w.ColumnWriters() {
		f := fields[at]
		optional := f.node.Optional()
		for i := range t.ranks {
			v, defined := f.value(i), 0
			if optional && !v.IsNull() {
				defined = 1
			}
			if values = append(values, v.Level(0, defined, at)); len(values) == cap(values) || i == len(t.ranks)-1 {
				if _, err := to.WriteRowValues(values); err != nil {
					return nil, fmt.Errorf("encode the column %s: %w", f.name, err)
				}
				values = values[:0]
			}
		}
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("encode a Parquet file: %w", err)
	}
	return out.Bytes(), nil
}
