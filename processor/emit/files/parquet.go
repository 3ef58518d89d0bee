package files

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/parquet-go/parquet-go"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/rows"
)

// parquetFile is a Parquet file. It gathers plain Go values, which take far less memory than the library's.
type parquetFile struct {
	layout  *layout
	ranks   []rank
	cells   [][]cell   // by column of the job; as long as ranks can get
	types   []cellType // likewise
	text    []byte     // what cells point into
	spelled []byte     // see spelledKey

	start, end int64 // of the last row, in ms
	perRow     int   // bytes that a row took in the last file
}

// rank has the columns of a row that are not the job's.
type rank struct {
	start, end, sweep   int64 // microseconds, or noBound
	revision            uint64
	complete, retracted bool
}

// noBound stands for a time that a row lacks.
const noBound = math.MinInt64

// cell is a value in the type of its column: the bits of a number, or the offset and size of a text or a decimal's units.
type cell struct {
	bits uint64
	size uint32
	set  bool
}

// cellType is a column's type.
type cellType uint8

const (
	jsonCell cellType = iota
	textCell
	boolCell
	intCell
	floatCell
	decimalCell
	timeCell
)

var cellTypes = map[string]cellType{
	"text": textCell, "bool": boolCell, "int": intCell, "float": floatCell, "decimal": decimalCell, "time": timeCell,
}

const rankBytes, cellBytes = 40, 16

// maxPerRow bounds the space reserved for a row before it is encoded.
const maxPerRow = 256

// spare holds encoded tables so that their memory can be reused: allocating it takes as long as filling it.
var spare = sync.Pool{New: func() any { return new(parquetFile) }}

func newParquetFile(l *layout) *parquetFile {
	t := spare.Get().(*parquetFile)
	if len(t.cells) != len(l.Columns) {
		*t = parquetFile{cells: make([][]cell, len(l.Columns)), types: make([]cellType, len(l.Columns))}
	}
	for i, c := range l.Columns {
		name, _, _ := strings.Cut(c.Type, "(")
		t.types[i] = cellTypes[name]
	}
	t.layout, t.ranks, t.text = l, t.ranks[:0], t.text[:0]
	t.spelled = bytes.Repeat([]byte{spelledNothing}, l.Keys)
	return t
}

func (t *parquetFile) add(row *rows.Row) (int, error) {
	n, before := len(t.ranks), len(t.text)
	if n == cap(t.ranks) { // append alone grows long slices by a quarter, and copies them five times over
		t.ranks = slices.Grow(t.ranks, max(2*n, 64))
		for i := range t.cells {
			t.cells[i] = append(t.cells[i], make([]cell, cap(t.ranks)-n)...)
		}
	}
	var null crdt.Value
	for i, to := range t.types {
		v := &null
		if keys := len(row.KeyValues); i < keys {
			v = &row.KeyValues[i]
		} else if !row.Hidden {
			v = &row.Values[i-keys]
		}
		c := &t.cells[i][n]
		switch kind := v.Kind(); {
		case to == intCell && kind == crdt.KindInt:
			*c = cell{bits: uint64(v.Int()), set: true}
		case to == floatCell && kind == crdt.KindFloat:
			*c = cell{bits: math.Float64bits(v.Float()), set: true}
		case !t.convert(c, i, v, i < len(row.KeyValues)):
			t.text = t.text[:before]
			return 0, fmt.Errorf("column %s is of type %s, which can't hold %.60s exactly; declare another type for the column in the sink's types setting, and give the sink a new path",
				t.layout.Columns[i].Name, t.layout.Columns[i].Type, v.AppendJSON(nil))
		}
	}
	t.ranks = t.ranks[:n+1]
	r := &t.ranks[n]
	if n > 0 && row.Start == t.start && row.End == t.end {
		r.start, r.end = t.ranks[n-1].start, t.ranks[n-1].end
	} else {
		start, end := row.Bounds()
		r.start, r.end, t.start, t.end = start.UnixMicro(), end.UnixMicro(), row.Start, row.End
		if row.Global() {
			r.start, r.end = noBound, noBound
		}
	}
	r.sweep, r.revision, r.complete, r.retracted = noBound, row.Revision, row.Complete && !row.Hidden, row.Hidden
	if emit.IsSweep(row) {
		r.sweep = row.Sweep * 1000
	}
	return rankBytes + cellBytes*len(t.cells) + len(t.text) - before, nil
}

// convert sets a cell to a value in a column's type. It reports false if that would change the value.
func (t *parquetFile) convert(c *cell, column int, v *crdt.Value, key bool) bool {
	to, kind, at := t.types[column], v.Kind(), len(t.text)
	c.set = kind != crdt.KindNull
	if c.set && key && to == textCell {
		t.noteSpelled(column, v)
	}
	switch {
	case !c.set:
		return true
	case to == boolCell:
		c.bits = uint64(bit(v.Bool()))
		return kind == crdt.KindBool
	case to == intCell:
		whole := v.Canonical() // turns a whole float into an integer
		c.bits = uint64(whole.Int())
		return whole.Kind() == crdt.KindInt
	case to == floatCell && kind == crdt.KindDecimal: // its places may be rounded, as a float's are, unless that could make keys equal
		f := crdt.Float(v.NearestFloat())
		c.bits = math.Float64bits(f.Float())
		return !key && v.Scale() > 0 || crdt.Compare(f, *v) == 0
	case to == floatCell && kind == crdt.KindText:
		f, ok := special.Number(v.Text())
		c.bits = math.Float64bits(f)
		return ok
	case to == floatCell: // add has taken floats
		f := float64(v.Int())
		c.bits = math.Float64bits(f)
		return kind == crdt.KindInt && f < 1<<63 && int64(f) == v.Int()
	case to == timeCell:
		micros, ok := encode.MicrosOf(*v)
		c.bits = uint64(micros)
		return ok
	case to == decimalCell:
		if !fitsDecimal(*v, t.layout.gives[column].Scale) {
			return false
		}
		t.text = appendUnits(t.text, *v)
	case to == textCell && (kind == crdt.KindText || kind == crdt.KindRaw):
		t.text = append(t.text, v.Text()...)
	default:
		t.text = v.AppendJSON(t.text)
	}
	c.bits, c.size = uint64(at), uint32(len(t.text)-at)
	return true
}

// field is a column of the file. fill sets values to the column's values from a given row on. It is one loop per column,
// since a call per value would cost more than the library's write. In an optional column, definition level 1 says that a
// value is not null.
type field struct {
	name string
	node parquet.Node
	fill func(values []parquet.Value, from int)
}

// smallInts are the values of an optional column that most counts have. To copy one takes a fraction of the time to make it.
var smallInts = func() (values [256]parquet.Value) {
	for i := range values {
		values[i] = parquet.Int64Value(int64(i)).Level(0, 1, 0)
	}
	return values
}()

// repeating returns a fill for a column whose value seldom changes from row to row.
func repeating(ranks []rank, of func(*rank) int64, value func(int64) parquet.Value) func([]parquet.Value, int) {
	return func(values []parquet.Value, from int) {
		last := of(&ranks[from])
		v := value(last)
		for i := range values {
			if n := of(&ranks[from+i]); n != last {
				last, v = n, value(n)
			}
			values[i] = v
		}
	}
}

// fields returns the file's columns in order. Their encodings are those that every reader knows.
func (t *parquetFile) fields() []field {
	repeats := func(n parquet.Node) parquet.Node { return parquet.Encoded(n, &parquet.RLEDictionary) }
	bound := func(name string, of func(*rank) int64) field {
		return field{name, parquet.Optional(repeats(parquet.Timestamp(parquet.Microsecond))), repeating(t.ranks, of, func(at int64) parquet.Value {
			if at == noBound {
				return parquet.NullValue()
			}
			return parquet.Int64Value(at).Level(0, 1, 0)
		})}
	}
	flag := func(name string, of func(*rank) int64) field {
		return field{name, parquet.Leaf(parquet.BooleanType), repeating(t.ranks, of, func(n int64) parquet.Value { return parquet.BooleanValue(n != 0) })}
	}
	constant := func(name string, node parquet.Node, v parquet.Value) field {
		return field{name, repeats(node), func(values []parquet.Value, _ int) {
			for i := range values {
				values[i] = v
			}
		}}
	}
	fields := []field{bound("window_start", func(r *rank) int64 { return r.start }), bound("window_end", func(r *rank) int64 { return r.end })}
	for i := range t.layout.Columns {
		fields = append(fields, t.field(i))
	}
	fields = append(fields,
		field{"revision", parquet.Int(64), func(values []parquet.Value, from int) {
			for i := range values {
				values[i] = parquet.Int64Value(int64(t.ranks[from+i].revision))
			}
		}},
		flag("complete", func(r *rank) int64 { return bit(r.complete) }), flag("retracted", func(r *rank) int64 { return bit(r.retracted) }))
	if t.layout.Stages {
		fields = append(fields, constant("shard", parquet.String(), parquet.ByteArrayValue([]byte(t.layout.spec.ShardName()))),
			bound("sweep", func(r *rank) int64 { return r.sweep }))
	}
	return append(fields, constant("epoch", parquet.Int(64), parquet.Int64Value(int64(t.layout.spec.Epoch))),
		constant("generation", parquet.String(), parquet.ByteArrayValue([]byte(t.layout.spec.GenerationName()))))
}

func bit(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func (t *parquetFile) field(column int) field {
	node, cells := parquet.String(), t.cells[column]
	switch t.types[column] {
	case boolCell:
		node = parquet.Leaf(parquet.BooleanType)
	case intCell:
		node = parquet.Int(64)
	case floatCell:
		node = parquet.Leaf(parquet.DoubleType)
	case decimalCell:
		node = parquet.Decimal(t.layout.gives[column].Scale, decimalDigits, parquet.FixedLenByteArrayType(decimalBytes))
	case timeCell:
		node = parquet.Timestamp(parquet.Microsecond)
	case jsonCell:
		node = parquet.JSON()
	}
	kind := node.Type().Kind()
	return field{t.layout.Columns[column].Name, parquet.Optional(parquet.Encoded(node, &parquet.Plain)), func(values []parquet.Value, from int) {
		for i, c := range cells[from : from+len(values)] {
			switch {
			case !c.set:
				values[i] = parquet.NullValue()
			case kind == parquet.Int64 && c.bits < uint64(len(smallInts)):
				values[i] = smallInts[c.bits]
			case kind == parquet.Int64:
				values[i] = parquet.Int64Value(int64(c.bits)).Level(0, 1, 0)
			case kind == parquet.Double:
				values[i] = parquet.DoubleValue(math.Float64frombits(c.bits)).Level(0, 1, 0)
			case kind == parquet.Boolean:
				values[i] = parquet.BooleanValue(c.bits != 0).Level(0, 1, 0)
			case kind == parquet.FixedLenByteArray:
				values[i] = parquet.FixedLenByteArrayValue(t.text[c.bits:c.bits+decimalBytes]).Level(0, 1, 0)
			default:
				values[i] = parquet.ByteArrayValue(t.text[c.bits:c.bits+uint64(c.size)]).Level(0, 1, 0)
			}
		}
	}}
}

// orderedGroup is a group whose fields keep their order. The library's group sorts them by name.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

// Fields implements parquet.Node.
func (o orderedGroup) Fields() []parquet.Field { return o.fields }

func groupOf(fields []field) parquet.Node {
	root := orderedGroup{Group: parquet.Group{}}
	for _, f := range fields {
		root.Group[f.name] = f.node
		root.fields = append(root.fields, parquet.Group{f.name: f.node}.Fields()...)
	}
	return root
}

// pageBytes is the size of a page before compression. The library allocates that much for each column of each file.
const pageBytes = 64 << 10

// columnsAtOnce bounds the columns of a file that are encoded at the same time.
const columnsAtOnce = 4

var spareValues = sync.Pool{New: func() any { return new([1024]parquet.Value) }}

// write encodes the whole column.
func (f field) write(to *parquet.ColumnWriter, rows int) error {
	buffer := spareValues.Get().(*[1024]parquet.Value)
	defer spareValues.Put(buffer)
	for from := 0; from < rows; from += len(buffer) {
		values := buffer[:min(len(buffer), rows-from)]
		f.fill(values, from)
		if _, err := to.WriteRowValues(values); err != nil {
			return err
		}
	}
	return to.Close()
}

func (t *parquetFile) encode() ([]byte, error) {
	defer spare.Put(t)
	out := bytes.NewBuffer(make([]byte, 0, len(t.ranks)*t.perRow))
	fields := t.fields()
	// A writer is never reused: Reset loses the paths of its columns.
	w := parquet.NewWriter(out, parquet.NewSchema("row", groupOf(fields)), parquet.Compression(&parquet.Snappy), parquet.DataPageVersion(1), parquet.WriteBufferSize(0),
		parquet.KeyValueMetadata(spelledKey, string(t.spelled)),
		parquet.PageBufferSize(pageBytes), parquet.DataPageStatistics(false)) // the column index has each page's bounds
	var g errgroup.Group
	g.SetLimit(columnsAtOnce)
	for i, to := range w.ColumnWriters() {
		g.Go(func() error {
			if err := fields[i].write(to, len(t.ranks)); err != nil {
				return fmt.Errorf("encode the column %s: %w", fields[i].name, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("encode a Parquet file: %w", err)
	}
	t.perRow = min(out.Len()/len(t.ranks)+1, maxPerRow)
	return withoutLongBounds(out.Bytes(), w.File().Metadata())
}
