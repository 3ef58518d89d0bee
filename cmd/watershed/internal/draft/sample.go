// Package draft writes a first job from a sample of records. What has one meaning in the sample is read. Where it has two, the
// error names the flag of `watershed job init` that decides. The package is pure.
package draft

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/decode"
)

// The bounds of a sample.
const (
	MaxBytes   = decode.MaxRecord
	MaxRecords = 10_000

	maxFields = 200
	maxDepth  = 8   // of nested objects
	maxName   = 200 // bytes of a field's name
	named     = 500 // the first records of JSON, in which names are looked for
)

// Sample is the beginning of a file or a topic, by fields.
type Sample struct {
	Format string // as a job names it
	Cut    bool   // more records follow

	fields     []*field
	records    int
	unreadable int
	problem    error      // of the first unreadable record
	csv        *csvLayout // nil for other formats
}

// field has a value for each record, which is null where it is absent.
type field struct {
	path   []string
	values []crdt.Value
	absent bool // from some record
	spoilt bool // some record has an object, an array or an integer beyond 64 bits in it
	digits bool // it is a column of CSV
}

func (f *field) name() string { return strings.Join(f.path, ".") }

// Text says how to read a file of JSON or CSV. What is empty is detected.
type Text struct {
	Name     string // for errors
	Format   string // json or csv
	Encoding string
	Decimal  string
}

// Read reads a sample of JSON or CSV. The text may break off anywhere after MaxBytes.
func (t Text) Read(text []byte) (*Sample, error) {
	encoding, err := decode.Encoding(t.Encoding)
	if err != nil {
		return nil, fmt.Errorf("--csv-encoding: %w", err)
	}
	var beginning []byte
	options := file.Options{Format: file.CSV, Encoding: encoding, Recognize: func(b []byte) (file.Framing, error) {
		beginning = bytes.Clone(b)
		return file.Framing{}, nil
	}}
	r, err := file.OpenText(t.Name, text, options)
	switch {
	case errors.Is(err, file.AsAvro):
		return nil, fmt.Errorf("%s: %w: this is an Avro file: give --format avro", t.Name, file.ErrNotText)
	case errors.Is(err, file.AsUTF16):
		return nil, fmt.Errorf("%s: %w: it has NUL bytes, as UTF-16 without a byte order mark does: save it as UTF-8, or give --csv-encoding utf-16le", t.Name, file.ErrNotText)
	case err != nil:
		return nil, err
	}
	_ = r.Close() // it has no file
	if len(bytes.TrimSpace(beginning)) == 0 {
		return nil, fmt.Errorf("%s is empty", t.Name)
	}
	if t.Format == "csv" || t.Format == "" && !looksLikeJSON(beginning) {
		return t.readCSV(text, beginning, options)
	}
	if t.Encoding != "" || t.Decimal != "" {
		return nil, fmt.Errorf("%s is JSON: leave out --csv-encoding and --csv-decimal", t.Name)
	}
	records, cut, err := t.records(text, file.Options{Format: file.JSON})
	if err != nil {
		return nil, err
	}
	return OfJSON("json", records, cut)
}

// looksLikeJSON reports whether a text begins with an object or a list of them, or has an object after a line that is cut off.
func looksLikeJSON(text []byte) bool {
	text = bytes.TrimSpace(text)
	_, rest, _ := bytes.Cut(text, []byte("\n"))
	list, _ := bytes.CutPrefix(text, []byte("["))
	list = bytes.TrimSpace(list)
	return len(list) == 0 || list[0] == '{' || list[0] == ']' || bytes.HasPrefix(rest, []byte(`{"`))
}

// records returns the first records of a text, and whether more follow.
func (t Text) records(text []byte, options file.Options) (records [][]byte, cut bool, err error) {
	r, err := file.OpenText(t.Name, text, options)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	for {
		rec, err := r.Next()
		switch {
		case err != nil && len(text) > MaxBytes:
			return records[:max(len(records)-1, 0)], true, nil // the last one may be a part
		case errors.Is(err, io.EOF):
			return records, false, nil
		case err != nil:
			return nil, false, err
		case len(records) == MaxRecords:
			return records, true, nil
		}
		records = append(records, bytes.Clone(rec.Value))
	}
}

// OfJSON returns the sample of records that are JSON, or that were turned into it from another format.
func OfJSON(format string, records [][]byte, cut bool) (*Sample, error) {
	s := &Sample{Format: format, Cut: cut}
	for _, record := range records[:min(len(records), named)] {
		s.findFields(nil, record)
	}
	d, err := decode.NewJSON(lists.Map(s.fields, func(f *field) []string { return f.path }))
	if err != nil {
		return nil, err
	}
	s.fill(d, records)
	return s, nil
}

// findFields adds the members of an object that a job can name, and that are neither objects nor arrays.
func (s *Sample) findFields(parent []string, object []byte) {
	d := json.NewDecoder(bytes.NewReader(object))
	if open, _ := d.Token(); open != json.Delim('{') {
		return
	}
	for d.More() && len(s.fields) < maxFields {
		token, _ := d.Token()
		name, _ := token.(string)
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return
		}
		path := append(slices.Clip(parent), name)
		switch {
		case name == "" || strings.Contains(name, ".") || !usable(strings.Join(path, ".")) || value[0] == '[':
		case value[0] == '{' && len(path) < maxDepth:
			s.findFields(path, value)
		case value[0] != '{' && !slices.ContainsFunc(s.fields, func(f *field) bool { return slices.Equal(f.path, path) }):
			s.fields = append(s.fields, &field{path: path})
		}
	}
}

// usable reports whether a draft may use a name. One that begins with $ could be a record's metadata.
func usable(name string) bool {
	return name != "" && name[0] != '$' && len(name) <= maxName && !strings.ContainsRune(name, utf8.RuneError)
}

// fill decodes records with the decoder that a job would use, which has a slot for each field.
func (s *Sample) fill(d decode.Decoder, records [][]byte) {
	row := decode.NewRow(len(s.fields))
	for n, record := range records {
		if err := d.Decode(record, row); err != nil {
			s.unreadable++
			if s.problem == nil {
				s.problem = fmt.Errorf("record %d: %w", n+1, err)
			}
			continue
		}
		s.records++
		for i, f := range s.fields {
			v := row.Values[i]
			switch {
			case row.States[i] == decode.Absent:
				f.absent = true
			case v.Kind() == crdt.KindBig:
				v, f.spoilt = crdt.Null(), true
			case v.Kind() == crdt.KindText || v.Kind() == crdt.KindRaw:
				v = crdt.Text(strings.Clone(v.Text()))
			}
			f.values = append(f.values, v)
		}
	}
}

// find returns the field that a flag names.
func (s *Sample) find(flag, name string) (*field, error) {
	if f, ok := lists.Find(s.fields, func(f *field) bool { return f.name() == name }); ok {
		return f, nil
	}
	return nil, fmt.Errorf("%s %q: the sample has no such field; it has %s", flag, name, namesOf(s.fields))
}

// namesOf lists some fields for a message.
func namesOf(fields []*field) string {
	const most = 20
	names := lists.Map(fields[:min(len(fields), most)], func(f *field) string { return scalar(f.name()) })
	switch {
	case len(fields) == 0:
		return "none"
	case len(fields) > most:
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(fields)-most)
	}
	return strings.Join(names, ", ")
}
