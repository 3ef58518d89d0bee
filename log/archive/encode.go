package archive

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/log"
)

// schemas are those of files, by version.
var schemas = map[int]*parquet.Schema{millisVersion: schemaIn("millisecond"), FormatVersion: schemaIn("microsecond")}

// schemaIn returns the schema with timestamps in a unit. The key of a header is not declared as text: Kafka does not check that it is
// UTF-8, and one that is not would keep other programs from reading its file.
func schemaIn(unit string) *parquet.Schema {
	var record struct {
		Offset    int64 `parquet:"offset"`
		Timestamp int64
		Key       []byte `parquet:"key,optional"`
		Value     []byte `parquet:"value,optional"`
		Headers   []struct {
			Key   []byte `parquet:"key"`
			Value []byte `parquet:"value,optional"`
		} `parquet:"headers,list"`
	}
	tag := reflect.StructTag(`parquet:"timestamp,optional,timestamp(` + unit + `)"`)
	return parquet.NewSchema("record", parquet.SchemaOf(record, parquet.StructTag(tag, "Timestamp")))
}

// The columns, in the order in which their pages follow each other.
const (
	offsetColumn = iota
	timestampColumn
	keyColumn
	valueColumn
	headerKeyColumn
	headerValueColumn
)

// weight returns roughly what a record takes in a reader's memory. That is more than it takes in the pages of a file.
func weight(r *log.Record) int {
	const perRecord, perHeader = 128, 48
	n := perRecord + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += perHeader + len(h.Key) + len(h.Value)
	}
	return n
}

// encode returns the file of records. It fills in the fields of s from Rows on. The version is the newest, unless s has one.
func encode(s summary, records []log.Record) ([]byte, error) {
	s.Version = cmp.Or(s.Version, FormatVersion)
	var out bytes.Buffer
	// Plain values in Snappy are what every program reads, and the records of a reader can point into such pages.
	w := parquet.NewWriter(&out, schemas[s.Version], parquet.DefaultEncoding(&parquet.Plain), parquet.Compression(&parquet.Snappy), parquet.DataPageVersion(1),
		parquet.WriteBufferSize(0), parquet.DataPageStatistics(false), // bounds of bytes would copy whole values into the footer
		parquet.SkipPageBounds("key"), parquet.SkipPageBounds("value"),
		parquet.SkipPageBounds("headers", "list", "element", "key"), parquet.SkipPageBounds("headers", "list", "element", "value"))
	rows := make([]parquet.Row, 64)
	for rest := records; len(rest) > 0; {
		n := min(len(rows), len(rest))
		for i := range n {
			rows[i] = appendRow(rows[i][:0], &rest[i], s.Version)
		}
		if _, err := w.WriteRows(rows[:n]); err != nil {
			return nil, fmt.Errorf("encode a Parquet file: %w", err)
		}
		rest = rest[n:]
	}
	if err := w.Flush(); err != nil {
		return nil, fmt.Errorf("encode a Parquet file: %w", err)
	}
	pages := out.Bytes()
	if len(records) == 0 { // the library has not begun the file yet
		pages = []byte(magic)
	}
	s.Rows, s.PagesEnd, s.Checksum = len(records), len(pages), checksum(pages)
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	w.SetKeyValueMetadata(summaryKey, string(text))
	w.SetKeyValueMetadata(checksumKey, checksumText(string(text)))
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("encode a Parquet file: %w", err)
	}
	return out.Bytes(), nil
}

// appendRow appends the values of a record. A value's definition level counts the optional or repeated things above it that are
// there, and repetition level 1 continues the list of headers.
func appendRow(row parquet.Row, r *log.Record, version int) parquet.Row {
	timestamp := parquet.NullValue().Level(0, 0, timestampColumn)
	if r.Timestamp != log.NoTimestamp {
		timestamp = parquet.Int64Value(storedTimestamp(r.Timestamp, version)).Level(0, 1, timestampColumn)
	}
	row = append(row, parquet.Int64Value(r.Offset).Level(0, 0, offsetColumn), timestamp,
		nullable(r.Key, 0, 1, keyColumn), nullable(r.Value, 0, 1, valueColumn))
	if len(r.Headers) == 0 {
		return append(row, parquet.NullValue().Level(0, 0, headerKeyColumn), parquet.NullValue().Level(0, 0, headerValueColumn))
	}
	for i, h := range r.Headers {
		row = append(row, parquet.ByteArrayValue([]byte(h.Key)).Level(min(i, 1), 1, headerKeyColumn))
	}
	for i, h := range r.Headers {
		row = append(row, nullable(h.Value, min(i, 1), 2, headerValueColumn))
	}
	return row
}

func nullable(b []byte, repetition, definition, column int) parquet.Value {
	if b == nil {
		return parquet.NullValue().Level(repetition, definition-1, column)
	}
	return parquet.ByteArrayValue(b).Level(repetition, definition, column)
}
