package files

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/capture/polled"
)

// rows turns the values of a table's files into the JSON of its topic. Each format gives them as JSON first.
type rows struct {
	table    captured.Table
	columns  []captured.Column // those that files have
	numbered bool
	required []string
	quotes   bool
	values   polled.Converter
	out      func([]byte) error

	count int64
	row   []byte
}

func newRows(t captured.Table, quotes bool, out func([]byte) error) *rows {
	r := &rows{table: t, quotes: quotes, out: out, required: slices.Concat(t.Key, strings.Split(t.Options[captured.NotNull], ","))}
	r.columns = lists.Filter(t.Columns, func(c captured.Column) bool { return c.Name != captured.RowNumber })
	r.numbered = len(r.columns) < len(t.Columns)
	r.values.StringsAreJSON = t.Format() == captured.JSONs
	return r
}

// read gives the rows of one file.
func (r *rows) read(name string, body []byte) error {
	switch r.table.Format() {
	case captured.Parquet:
		return r.readParquet(name, body, maxPageBytes)
	case captured.CSV:
		return r.readCSV(name, body)
	}
	return r.readJSON(name, body)
}

// place is where a row is in its file.
type place struct {
	file, unit string
	number     int64
}

func (p place) String() string { return fmt.Sprintf("%s, %s %d", p.file, p.unit, p.number) }

func errOversized(at place) error {
	return capture.Refuse("%s: the row has more than %d bytes", at, capture.MaxRow)
}

// add gives one row. A value that is nil is null.
func (r *rows) add(at place, values []jsontext.Value) error {
	r.count++
	b := append(r.row[:0], '{')
	for i, c := range r.columns {
		b = append(crdt.Text(c.Name).AppendJSON(b), ':')
		start := len(b)
		var ok bool
		if b, ok = r.values.Append(b, values[i], c.Type); !ok {
			return r.misfit(at, c, string(values[i]))
		}
		if string(b[start:]) == "null" && slices.Contains(r.required, c.Name) {
			return capture.Refuse("%s: the column %s has no value, and is NOT NULL or in the primary key", at, c.Name)
		}
		b = append(b, ',')
	}
	if b = bytes.TrimSuffix(b, []byte(",")); r.numbered {
		b = fmt.Appendf(b, `%.*s"%s":%d`, len(r.columns), ",", captured.RowNumber, r.count)
	}
	r.row = append(b, '}')
	return r.out(r.row)
}

func (r *rows) misfit(at place, c captured.Column, value string) error {
	if !r.quotes {
		value = "a value"
	}
	remedy := "Correct the file, or declare the column as TEXT"
	if r.table.Format() == captured.CSV && (c.Type == captured.Int || c.Type == captured.Number) {
		remedy = "Correct the file, or say how it is written with files.null, files.decimal or files.thousands"
	}
	return capture.Refuse("%s: the column %s has %.60s where it needs %s. %s", at, c.Name, value, polled.Example(c.Type), remedy)
}

// find returns the position of a column among the names that a file has, or -1. Letter case matters only where it tells two apart.
func find(names []string, column string) int {
	if i := slices.Index(names, column); i >= 0 {
		return i
	}
	return slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, column) })
}

func quoted(text string) jsontext.Value { return crdt.Text(text).AppendJSON(nil) }

func whole(n int64) jsontext.Value { return strconv.AppendInt(nil, n, 10) }
