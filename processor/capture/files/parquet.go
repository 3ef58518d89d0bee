package files

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/capture"
)

// maxPageBytes bounds the pages that are decoded at once: for each declared column its dictionary, and one page of values.
const maxPageBytes = 256 << 20

// leaf is a declared column in a file of Parquet: a value, or a list of values.
type leaf struct {
	*parquet.Column
	declared captured.Type
	// filled is the definition level from which a list has an element, and present that from which it is not null. Both are 0 for a value.
	filled, present int
}

func (r *rows) readParquet(name string, body []byte, pageBytes int64) (err error) {
	defer func() { // the library panics over some damaged files
		if p := recover(); p != nil {
			err = errDamaged(name, fmt.Errorf("%v", p))
		}
	}()
	f, err := parquet.OpenFile(bytes.NewReader(body), int64(len(body)), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return errDamaged(name, err)
	}
	leaves := make([]leaf, len(r.columns))
	for i, c := range r.columns {
		if leaves[i], err = leafOf(name, f, c); err != nil {
			return err
		}
	}
	at := place{name, "row", 0}
	for n, group := range f.RowGroups() {
		var held int64
		for _, l := range leaves {
			size, err := heldBytes(body, &f.Metadata().RowGroups[n].Columns[l.Index()].MetaData)
			if err != nil {
				return errDamaged(name, err)
			}
			held += size
		}
		if held > pageBytes {
			return capture.Refuse("%s has pages that need %d MiB for one row, and the limit is %d MiB: write smaller pages, or declare fewer columns",
				name, held>>20, pageBytes>>20)
		}
		if err := r.readGroup(group, leaves, &at); err != nil {
			return err
		}
	}
	return nil
}

// heldBytes returns the most memory that reading a column of a row group takes. The library allocates what a page's header claims,
// and about 8 bytes for each of its values.
func heldBytes(body []byte, chunk *format.ColumnMetaData) (int64, error) {
	start := cmp.Or(chunk.DictionaryPageOffset, chunk.DataPageOffset)
	if start < 0 || chunk.TotalCompressedSize < 0 || chunk.TotalCompressedSize > int64(len(body))-start {
		return 0, errors.New("a column lies outside the file")
	}
	var dictionary, largest int64
	for rest := body[start : start+chunk.TotalCompressedSize]; len(rest) > 0; {
		var page format.PageHeader
		reader := new(thrift.CompactProtocol).NewReaderFromBytes(rest)
		if err := thrift.NewDecoder(reader).Decode(&page); err != nil {
			return 0, err
		}
		rest = rest[reader.BytesRead():]
		if page.CompressedPageSize < 0 || int(page.CompressedPageSize) > len(rest) || page.UncompressedPageSize < 0 {
			return 0, errors.New("a page claims more than it can hold")
		}
		rest = rest[page.CompressedPageSize:]
		values := max(0, page.DataPageHeader.V.NumValues, page.DataPageHeaderV2.V.NumValues, page.DictionaryPageHeader.V.NumValues)
		if size := int64(page.UncompressedPageSize) + 8*int64(values); page.Type == format.DictionaryPage {
			dictionary += size
		} else {
			largest = max(largest, size)
		}
	}
	return dictionary + largest, nil
}

func errDamaged(name string, err error) error {
	return capture.Refuse("%s is not a file of Parquet, or is damaged: %.200s", name, err)
}

func leafOf(name string, f *parquet.File, c captured.Column) (l leaf, _ error) {
	top := f.Root().Columns()
	names := lists.Map(top, (*parquet.Column).Name)
	i := find(names, c.Name)
	if i < 0 {
		return l, capture.Refuse("%s has no column %s, only %.400s", name, c.Name, strings.Join(names, ", "))
	}
	l = leaf{Column: top[i], declared: c.Type}
	for {
		if l.Repeated() {
			l.filled, l.present = l.MaxDefinitionLevel(), l.MaxDefinitionLevel()-1
		}
		if l.Leaf() || len(l.Columns()) != 1 {
			break
		}
		l.Column = l.Columns()[0]
	}
	if !l.Leaf() || l.MaxRepetitionLevel() > 1 || (l.filled == 0 && !top[i].Leaf()) {
		return l, capture.Refuse("the column %s of %s is a struct, a map or a list of such, which a table of files can't have: leave it out", c.Name, name)
	}
	return l, nil
}

// readGroup reads only the declared columns, side by side.
func (r *rows) readGroup(group parquet.RowGroup, leaves []leaf, at *place) error {
	columns, values := make([]column, len(leaves)), make([]jsontext.Value, len(leaves))
	for i, l := range leaves {
		reader := parquet.NewColumnChunkValueReader(group.ColumnChunks()[l.Index()])
		defer reader.Close()
		columns[i] = column{leaf: l, reader: reader}
	}
	for range group.NumRows() {
		at.number++
		room := capture.MaxRow
		for i := range columns {
			var err error
			if values[i], err = columns[i].next(room); err != nil {
				return errDamaged(at.file, err)
			}
			if room -= len(values[i]); room < 0 {
				return errOversized(*at)
			}
		}
		if err := r.add(*at, values); err != nil {
			return err
		}
	}
	return nil
}

// column reads the values of a leaf in one row group.
type column struct {
	leaf
	reader parquet.ValueReader
	batch  [64]parquet.Value
	unread []parquet.Value // of the batch
}

// fill reads on if no value is unread, which ends the life of the earlier ones. It fails with io.EOF after the last.
func (c *column) fill() error {
	if len(c.unread) > 0 {
		return nil
	}
	n, err := c.reader.ReadValues(c.batch[:])
	c.unread = c.batch[:n]
	if n > 0 {
		return nil
	}
	return cmp.Or(err, io.ErrNoProgress)
}

func (c *column) take() (v parquet.Value) {
	v, c.unread = c.unread[0], c.unread[1:]
	return v
}

// next returns what the column has in the next row, as JSON. A list is cut off once it has more than so many bytes, since a few bytes
// of a page can repeat a large value for ever.
func (c *column) next(room int) (jsontext.Value, error) {
	if err := c.fill(); err != nil {
		return nil, err
	}
	first := c.take()
	switch level := first.DefinitionLevel(); {
	case c.filled == 0:
		return c.one(first), nil
	case level < c.present:
		return nil, nil
	case level < c.filled:
		return jsontext.Value("[]"), nil
	}
	list := append(jsontext.Value("["), c.one(first)...)
	for len(list) <= room {
		if err := c.fill(); errors.Is(err, io.EOF) || (err == nil && c.unread[0].RepetitionLevel() == 0) {
			break
		} else if err != nil {
			return nil, err
		}
		list = append(append(list, ','), c.one(c.take())...)
	}
	return append(list, ']'), nil
}

// one returns a value as JSON, by its logical type.
func (l leaf) one(v parquet.Value) jsontext.Value {
	if v.IsNull() {
		return jsontext.Value("null")
	}
	var logical format.LogicalTypeValue
	if t := l.Type().LogicalType(); t != nil {
		logical = t.Value
	}
	switch t := logical.(type) {
	case *format.DecimalType:
		return decimal(v, t.Scale)
	case *format.TimestampType:
		return quoted(timeOf(integer(v), t.Unit).Format(time.RFC3339Nano))
	case *format.DateType:
		return quoted(time.Unix(integer(v)*86400, 0).UTC().Format(time.DateOnly))
	case *format.TimeType:
		return quoted(timeOf(integer(v), t.Unit).Format("15:04:05.999999"))
	case *format.UUIDType:
		b := v.ByteArray()
		return quoted(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
	case *format.IntType:
		if !t.IsSigned && v.Kind() == parquet.Int32 {
			return whole(int64(v.Uint32()))
		} else if !t.IsSigned {
			return strconv.AppendUint(nil, v.Uint64(), 10)
		}
	}
	return l.physical(v)
}

func (l leaf) physical(v parquet.Value) jsontext.Value {
	switch element, _ := l.declared.Element(); v.Kind() {
	case parquet.Boolean:
		return strconv.AppendBool(nil, v.Boolean())
	case parquet.Int32, parquet.Int64:
		return whole(integer(v))
	case parquet.Int96: // as Spark and Flink write times: the nanoseconds of a Julian day
		const julianDayOf1970 = 2_440_588
		parts := v.Int96()
		return quoted(time.Unix((int64(parts[2])-julianDayOf1970)*86400, int64(parts[1])<<32|int64(parts[0])).UTC().Format(time.RFC3339Nano))
	case parquet.Float:
		return float(float64(v.Float()), 32)
	case parquet.Double:
		return float(v.Double(), 64)
	default:
		if element == captured.Bytes {
			return quoted(`\x` + hex.EncodeToString(v.ByteArray()))
		}
		if !utf8.Valid(v.ByteArray()) {
			return jsontext.Value("other bytes") // which is no JSON, and so fits no column
		}
		return quoted(string(v.ByteArray()))
	}
}

func integer(v parquet.Value) int64 {
	if v.Kind() == parquet.Int32 {
		return int64(v.Int32())
	}
	return v.Int64()
}

func timeOf(n int64, unit format.TimeUnit) time.Time {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return time.UnixMilli(n).UTC()
	case *format.MicroSeconds:
		return time.UnixMicro(n).UTC()
	}
	return time.Unix(0, n).UTC()
}

func float(f float64, bits int) jsontext.Value {
	switch {
	case math.IsNaN(f):
		return quoted("NaN")
	case math.IsInf(f, 1):
		return quoted("Infinity")
	case math.IsInf(f, -1):
		return quoted("-Infinity")
	}
	return strconv.AppendFloat(nil, f, 'g', -1, bits)
}

// maxDecimalBytes bounds the integer of a decimal, and four times that its scale.
const maxDecimalBytes = 32

func decimal(v parquet.Value, scale int32) jsontext.Value {
	units := new(big.Int)
	if v.Kind() == parquet.Int32 || v.Kind() == parquet.Int64 {
		units.SetInt64(integer(v))
	} else if b := v.ByteArray(); len(b) > maxDecimalBytes {
		scale = -1
	} else if units.SetBytes(b); len(b) > 0 && b[0] >= 0x80 { // in two's complement
		units.Sub(units, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	if scale < 0 || scale > 4*maxDecimalBytes {
		return jsontext.Value("a decimal of too many digits")
	}
	return jsontext.Value(new(big.Rat).SetFrac(units, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)).FloatString(int(scale)))
}
