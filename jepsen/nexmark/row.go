package nexmark

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Printer writes rows of JSON in a form that is the same for every system. It is not safe for concurrent use.
type Printer struct {
	Columns []string

	decoder jsontext.Decoder
	values  [][]byte
}

// Append appends the Columns of a row. They may be members of its key. Times become ms, and numbers lose their notation.
func (p *Printer) Append(b, row []byte) ([]byte, error) {
	if p.values == nil {
		p.values = make([][]byte, len(p.Columns))
	}
	for i := range p.values {
		p.values[i] = p.values[i][:0]
	}
	p.decoder.Reset(bytes.NewBuffer(row), jsontext.AllowDuplicateNames(true)) // which saves the search for them
	if err := p.object(); err != nil {
		return nil, fmt.Errorf("the row %.200s: %w", row, err)
	}
	for i, v := range p.values {
		if len(v) == 0 {
			return nil, fmt.Errorf("the row %.200s lacks %s", row, p.Columns[i])
		}
		b = append(append(b, v...), '|')
	}
	return b, nil
}

func (p *Printer) object() error {
	d := &p.decoder
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() == '"' {
		name, err := d.ReadValue()
		if err != nil {
			return err
		}
		column := slices.IndexFunc(p.Columns, func(c string) bool { return c == string(name[1:len(name)-1]) })
		if d.PeekKind() == '{' {
			err = p.object()
		} else if name, err = d.ReadValue(); column >= 0 && err == nil {
			p.values[column] = appendValue(p.values[column][:0], name)
		}
		if err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return err
}

func appendValue(b []byte, v jsontext.Value) []byte {
	switch {
	case v.Kind() == '0' && bytes.ContainsAny(v, ".eE"):
		f, _ := strconv.ParseFloat(string(v), 64) // it is a number
		return strconv.AppendFloat(b, f, 'f', -1, 64)
	case v.Kind() == '"' && len(v) > 20 && v[5] == '-' && v[11] == 'T':
		text := bytes.TrimSuffix(v[1:len(v)-1], []byte("Z")) // Flink's times have no zone
		if t, err := time.Parse(time.RFC3339, string(text)+"Z"); err == nil {
			return strconv.AppendInt(b, t.UnixMilli(), 10)
		}
	}
	return append(b, v...)
}
