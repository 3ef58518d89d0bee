package files

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/decode"
)

// This file reads CSV and JSON, with the readers that `watershed run` has for its inputs.

// maxWindow bounds the memory that a file in zstd can ask for.
const maxWindow = 32 << 20

// eachRecord gives the records of a file of text.
func (r *rows) eachRecord(name string, body []byte, options file.Options, each func(at place, record []byte) error) error {
	options.MaxRecord, options.MaxWindow = capture.MaxRow, maxWindow
	reader, err := file.OpenText(name, body, options)
	if err != nil {
		return r.unreadable(err)
	}
	defer reader.Close()
	for {
		record, err := reader.Next()
		switch at := (place{name, "line", reader.Line()}); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return r.unreadable(err)
		case record.Oversized:
			return errOversized(at)
		default:
			if err := each(at, record.Value); err != nil {
				return err
			}
		}
	}
}

var (
	// headerInError matches what an error lists of a header, which may be a row.
	headerInError = regexp.MustCompile(`(?s), has .*?: (there is no column|the column name)`)
	// asOptions turns the settings that the readers advise into those of a table.
	asOptions = strings.NewReplacer("csv: {encoding: windows-1252}", "files.encoding = 'windows-1252'", "csv: {encoding: utf-16le}", "files.encoding = 'utf-16le'",
		"format: json", "files.format = 'json'", "a Parquet file: export it as CSV or JSON", "a Parquet file: declare files.format = 'parquet'", "\n", ", and ")
)

func (r *rows) unreadable(err error) error {
	text := err.Error()
	if !r.quotes {
		text = headerInError.ReplaceAllString(text, ": $1")
	}
	if errors.Is(err, decode.ErrColumns) {
		text += ". If the file has no header, declare files.header = false"
	}
	return capture.Refuse("%s", asOptions.Replace(text))
}

func (r *rows) readJSON(name string, body []byte) error {
	values, seen := make([]jsontext.Value, len(r.columns)), false
	return r.eachRecord(name, body, file.Options{Format: file.JSON}, func(at place, record []byte) error {
		var members map[string]jsontext.Value
		if json.Unmarshal(record, &members) != nil || members == nil { // the library's error may quote a value
			return capture.Refuse("%s: the row is no JSON object in UTF-8, or has a name twice", at)
		}
		names := lists.SortedKeys(members)
		for i, c := range r.columns {
			values[i] = nil
			if n := find(names, c.Name); n >= 0 {
				values[i], seen = members[names[n]], true
			}
		}
		if !seen && len(r.columns) > 0 {
			return capture.Refuse("%s: the row has none of the table's columns", at)
		}
		return r.add(at, values)
	})
}

// csvTypes has the types that the decoder converts. It reads all others as texts.
var csvTypes = map[captured.Type]decode.ColumnType{captured.Bool: decode.BoolColumn, captured.Int: decode.IntColumn, captured.Number: decode.Untyped}

// known returns what the table's options say of its files.
func (r *rows) known() (k decode.Known, err error) {
	o := r.table.Options
	k = decode.Known{Skip: -1, Separator: o["separator"] != "", Decimal: o["decimal"]+o["thousands"] != ""}
	for _, c := range r.columns {
		t, converted := csvTypes[c.Type]
		if !converted {
			t = decode.TextColumn
		}
		k.Wanted, k.Columns = append(k.Wanted, c.Name), append(k.Columns, decode.Column{Name: c.Name, Type: t})
	}
	if k.Separator {
		k.Dialect.Separator = strings.ReplaceAll(o["separator"], `\t`, "\t")[0]
	}
	if k.Decimal {
		k.Dialect.Notation, err = crdt.ParseNotation(o["decimal"], o["thousands"])
	}
	return k, err
}

func (r *rows) readCSV(name string, body []byte) error {
	known, err := r.known()
	encoding, unknown := decode.Encoding(r.table.Options["encoding"])
	if err = errors.Join(err, unknown); err != nil {
		return capture.Refuse("the options of %s: %v", r.table.Name, err)
	}
	var layout decode.Layout
	var decoder *decode.Delimited
	recognize := func(beginning []byte) (framing file.Framing, err error) {
		layout = decode.Layout{Columns: known.Columns, Dialect: known.Dialect}
		if r.table.Options["header"] != "false" {
			shape, err := decode.Recognize(beginning, known)
			if err != nil {
				return framing, err
			}
			layout, framing.Skip = shape.Layout, shape.Size
		}
		framing.Separator = layout.Dialect.Separator
		decoder, err = decode.NewDelimited(layout, known.Wanted, lists.Map(r.columns, func(c captured.Column) bool { return c.Type == captured.Int || c.Type == captured.Number }))
		return framing, err
	}
	row, values := decode.NewRow(len(r.columns)), make([]jsontext.Value, len(r.columns))
	records := totals{option: r.table.Options[captured.Totals], headless: r.table.Options["header"] == "false"}
	records.data = func(at place, record []byte) error {
		if err := decoder.Decode(record, row); err != nil {
			return capture.Refuse("%s: %s. Check its quotes, and files.separator", at, asOptions.Replace(err.Error()))
		}
		for i, c := range r.columns {
			var ok bool
			if values[i], ok = r.field(values[i][:0], row.Values[i], row.States[i], c.Type); !ok {
				return r.misfit(at, c, firstQuoted.FindString(row.Values[i].Text()))
			}
		}
		if layout.Dialect.Decimals.Err(false) != nil {
			return errDecimals(at.String())
		}
		return r.add(at, values)
	}
	err = r.eachRecord(name, body, file.Options{Format: file.CSV, Encoding: encoding, Recognize: recognize}, records.add)
	if err == nil {
		err = records.end()
	}
	if err == nil && layout.Dialect.Decimals.Err(true) != nil {
		return errDecimals(name)
	}
	return err
}

func errDecimals(where string) error {
	return capture.Refuse("%s: the numbers don't tell whether a point or a comma marks their fractions: declare files.decimal, and files.thousands if they have that", where)
}

// firstQuoted finds the field in the decoder's description of one that does not fit.
var firstQuoted = regexp.MustCompile(`^"(\\.|[^"])*"`)

// field appends one that the decoder has read as JSON, and reports whether it fits its column so far.
func (r *rows) field(b []byte, v crdt.Value, state decode.State, t captured.Type) (_ []byte, ok bool) {
	null, isNull := r.table.Options["null"]
	switch {
	case state == decode.Unusable:
		return b, isNull && firstQuoted.FindString(v.Text()) == strconv.Quote(null)
	case v.IsNull() && t == captured.Text && r.table.Options["empty"] == "text":
		return append(b, `""`...), true
	case isNull && (v.Kind() == crdt.KindText || v.Kind() == crdt.KindRaw) && v.Text() == null:
		return b, true
	case isNull && v.Kind() == crdt.KindInt && strconv.FormatInt(v.Int(), 10) == null:
		return b, true
	case v.Kind() != crdt.KindRaw:
		return v.AppendJSON(b), true
	}
	if exact, ok := v.AsDecimal(); ok {
		return exact.AppendJSON(b), true
	}
	if number, ok := v.Spelled(); ok {
		return number.AppendJSON(b), true
	}
	return crdt.Text(v.Text()).AppendJSON(b), true
}
