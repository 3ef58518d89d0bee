package output

import (
	"bufio"
	"io"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Values prints rows of named columns in any format: JSON is an array of objects, and CSV begins with the names.
type Values struct {
	w        *bufio.Writer // its errors last, so only Add and Close look at them
	format   Format
	terminal bool
	labels   [][]byte
	table    *TableWriter
	rows     int
}

// NewValues returns a printer of rows with the given columns. It holds rows back until Flush or Close.
func NewValues(w io.Writer, f Format, names []string) *Values {
	p := &Values{w: bufio.NewWriterSize(w, 1<<16), format: f, terminal: IsTerminal(w), labels: labelsOf(names)}
	switch f {
	case Table:
		p.table = NewTable(p.w, names...)
	case CSV:
		_, _ = p.w.Write(p.appendCSV(nil, lists.Map(names, crdt.Text)))
	case JSON:
		_ = p.w.WriteByte('[')
	}
	return p
}

// labelsOf returns names as JSON, with their colons.
func labelsOf(names []string) [][]byte {
	return lists.Map(names, func(n string) []byte { return append(crdt.AppendQuoted(nil, n), ':') })
}

// Add prints a row, which has a value for each column. It does not keep the row.
func (p *Values) Add(row []crdt.Value) error {
	p.rows++
	b := p.w.AvailableBuffer()
	switch p.format {
	case Table:
		p.table.AddTexts(lists.Map(row, func(v crdt.Value) string { return strings.Clone(cell(v, false)) }))
		return p.table.err
	case CSV:
		b = p.appendCSV(b, row)
	case Lines:
		b = append(p.appendObject(b, row), '\n')
	case JSON:
		if p.rows > 1 {
			b = append(b, ",\n"...)
		}
		b = p.appendObject(b, row)
	}
	_, err := p.w.Write(b)
	return wrote(err)
}

// Flush prints the rows held back. Use it instead of Close if the rows broke off: JSON then stays open, so that nobody takes it for
// complete.
func (p *Values) Flush() error {
	if p.table != nil {
		if err := p.table.Flush(); err != nil {
			return err
		}
	}
	return wrote(p.w.Flush())
}

// Close prints the rows held back, and what follows the last one.
func (p *Values) Close() error {
	if p.format == JSON {
		_, _ = p.w.WriteString("]\n")
	}
	return p.Flush()
}

func (p *Values) appendObject(b []byte, row []crdt.Value) []byte {
	b = append(b, '{')
	for i, v := range row {
		if i > 0 {
			b = append(b, ',')
		}
		b = v.AppendJSON(append(b, p.labels[i]...))
	}
	return append(b, '}')
}

// appendCSV appends a line. As in PostgreSQL's CSV, null is nothing, and an empty text is "".
func (p *Values) appendCSV(b []byte, row []crdt.Value) []byte {
	for i, v := range row {
		if i > 0 {
			b = append(b, ',')
		}
		switch v.Kind() {
		case crdt.KindNull:
		case crdt.KindText, crdt.KindRaw:
			b = p.appendField(b, v.Text())
		case crdt.KindList:
			b = p.appendField(b, string(v.AppendJSON(nil)))
		default:
			b = v.AppendJSON(b)
		}
	}
	return append(b, '\n')
}

func (p *Values) appendField(b []byte, s string) []byte {
	if isFormula(s) {
		s = "'" + s
	}
	if p.terminal && s != "" {
		s = Printable(s)
	}
	if s != "" && !strings.ContainsAny(s, ",;\"\t\r\n") {
		return append(b, s...)
	}
	return append(append(append(b, '"'), strings.ReplaceAll(s, `"`, `""`)...), '"')
}

// isFormula reports whether a spreadsheet might evaluate a text. A number with a sign is harmless.
func isFormula(s string) bool {
	s = strings.TrimLeft(s, " \t\r\n")
	if s == "" || !strings.Contains("=+-@", s[:1]) {
		return false
	}
	_, number := crdt.ParseDecimal(s)
	return !number
}
