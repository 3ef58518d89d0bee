package files

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// spelledKey names an entry of a file's metadata. A column of texts writes 7 and "7" alike, so the entry has a digit for each member
// of the key, which says what such cells stand for.
const spelledKey = "watershed.keys"

// The digits, which combine by their bits.
const (
	spelledNothing = '0'
	spelledTexts   = '1'
	spelledOthers  = '2'
)

// noteSpelled notes a member of a key that a column of texts has taken.
func (t *parquetFile) noteSpelled(column int, v *crdt.Value) {
	if t.layout.gives[column].Type != plan.RowAny {
		return
	}
	if v.Kind() != crdt.KindText && v.Kind() != crdt.KindRaw {
		t.spelled[column] |= spelledOthers
	} else if t.spelled[column]&spelledTexts != spelledTexts {
		if _, ok := stored.Spelled(v.Text()); ok {
			t.spelled[column] |= spelledTexts
		}
	}
}

// safely turns the errors of the library, and its panics over a damaged file, into objects.ErrDamaged.
func safely(key string, do func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
		if err != nil && !errors.Is(err, io.EOF) {
			err = fmt.Errorf("%s %w: %w", key, objects.ErrDamaged, err)
		}
	}()
	return do()
}

// readParquet calls see with a file's rows that name the generation.
func (l *layout) readParquet(key string, body []byte, see func(*emit.Held) error) error {
	empty := newParquetFile(l)
	defer spare.Put(empty)
	r := parquetReader{layout: l, types: empty.types, generation: l.spec.GenerationName(), spellings: make([][]crdt.Value, l.Keys)}
	var source *parquet.GenericReader[any]
	err := safely(key, func() error {
		file, err := parquet.OpenFile(bytes.NewReader(body), int64(len(body)))
		if err != nil {
			return errors.New(err.Error()) // an early end is damage too
		}
		if sameColumns(file.Schema().Fields(), empty.fields()) { // else it is another job's
			r.spelled, _ = file.Lookup(spelledKey)
			source = parquet.NewGenericReader[any](file)
		}
		return nil
	})
	if source == nil {
		return err
	}
	defer source.Close()
	for rows := make([]parquet.Row, 256); err == nil; {
		var n int
		err = safely(key, func() (err error) {
			n, err = source.ReadRows(rows)
			return err
		})
		for _, row := range rows[:n] {
			if err := r.read(row, see); err != nil {
				return err
			}
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func sameColumns(has []parquet.Field, wants []field) bool {
	return slices.EqualFunc(has, wants, func(h parquet.Field, w field) bool {
		return h.Leaf() && !h.Repeated() && h.Name() == w.name && h.Type().Kind() == w.node.Type().Kind()
	})
}

// parquetReader reads the rows of one file.
type parquetReader struct {
	*layout
	types      []cellType
	generation string
	spelled    string // see spelledKey; older files lack it

	held      emit.Held
	spellings [][]crdt.Value
	values    []byte
}

// read calls see with a row, whose columns are those of parquetFile.fields.
func (r *parquetReader) read(row parquet.Row, see func(*emit.Held) error) error {
	if string(row[len(row)-1].ByteArray()) != r.generation {
		return nil
	}
	h := &r.held
	stored.Reset(h)
	if !row[1].IsNull() {
		h.Start, h.End = row[0].Int64()/1000, row[1].Int64()/1000
	}
	columns, rank := row[2:2+len(r.Columns)], row[2+len(r.Columns):]
	h.Revision = rank[0].Uint64()
	h.Complete = rank[1].Boolean()
	h.Hidden = rank[2].Boolean()
	if r.Stages {
		h.Shard = string(rank[3].ByteArray())
		h.Sweep = rank[4].Int64() / 1000
	}
	h.Epoch = row[len(row)-2].Uint64()
	r.values = appendValues(r.values[:0], columns[r.Keys:])
	h.Sum = stored.Sum(r.values)
	for i, cell := range columns[:r.Keys] {
		r.spellings[i] = r.member(i, cell)
	}
	return stored.EachKey(h, r.spellings, see)
}

// member returns the members of a key that a cell may stand for.
func (r *parquetReader) member(column int, cell parquet.Value) []crdt.Value {
	v, ok := crdt.Null(), true
	switch to := r.types[column]; {
	case cell.IsNull():
	case to == boolCell:
		v = crdt.Bool(cell.Boolean())
	case to == intCell:
		v = crdt.Int(cell.Int64())
	case to == floatCell && special.NumberText(cell.Double()) != "":
		v = crdt.Text(special.NumberText(cell.Double()))
	case to == floatCell:
		v = crdt.Float(cell.Double())
	case to == timeCell:
		v = stored.Time(cell.Int64())
	case to == decimalCell:
		v, ok = crdt.BigDecimalOf(unitsOf(cell.ByteArray()), r.gives[column].Scale)
	case to == jsonCell:
		v, ok = stored.Value(cell.ByteArray())
	default:
		return r.spelledBy(column, string(cell.ByteArray()))
	}
	if !ok {
		return nil
	}
	return []crdt.Value{v}
}

func (r *parquetReader) spelledBy(column int, text string) []crdt.Value {
	values := stored.Spellings(text, r.gives[column].Type)
	if len(values) > 1 && column < len(r.spelled) {
		switch r.spelled[column] {
		case spelledTexts:
			return values[:1]
		case spelledOthers:
			return values[1:]
		}
	}
	return values
}

// appendValues appends what a row's Sum is the hash of.
func appendValues(b []byte, values []parquet.Value) []byte {
	for _, v := range values {
		if v.IsNull() {
			b = append(b, 0)
			continue
		}
		b = v.AppendBytes(append(b, 1))
		b = binary.AppendUvarint(b, uint64(len(b)))
	}
	return b
}

// expectParquet converts rows as an outlet does.
func (l *layout) expectParquet(rows []rows.Row) []emit.Expected {
	file := newParquetFile(l)
	defer spare.Put(file)
	var taken []int
	for i := range rows {
		if _, err := file.add(&rows[i]); err == nil {
			taken = append(taken, i)
		}
	}
	fields := file.fields()[2+l.Keys : 2+len(l.Columns)]
	expected := make([]emit.Expected, len(rows))
	values := make([]parquet.Value, len(fields))
	var b []byte
	for n, i := range taken {
		for at, f := range fields {
			f.fill(values[at:at+1], n)
		}
		b = appendValues(b[:0], values)
		expected[i] = emit.Expected{Sum: stored.Sum(b), Kept: true}
	}
	return expected
}
