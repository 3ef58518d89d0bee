package output

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxPending bounds the rows that a TableWriter holds back to measure their width.
const maxPending = 500

// gutter is the space between two columns.
const gutter = 2

// TableWriter prints rows in aligned columns. It holds back rows until Flush, or until there are many. Columns that need more
// width later get it from that row on.
type TableWriter struct {
	w       io.Writer
	widths  []int
	pending [][]string
	err     error
}

// NewTable returns a table with a header.
func NewTable(w io.Writer, header ...string) *TableWriter {
	t := &TableWriter{w: w}
	t.AddTexts(header)
	return t
}

// Add appends a row of texts, numbers and the like, or of pointers to them. A nil pointer leaves its cell empty.
func (t *TableWriter) Add(cells ...any) { t.AddTexts(textsOf(cells)) }

func textsOf(cells []any) []string {
	texts := make([]string, len(cells))
	for i, c := range cells {
		if v := reflect.Indirect(reflect.ValueOf(c)); v.IsValid() {
			texts[i] = fmt.Sprint(v.Interface())
		}
	}
	return texts
}

// AddTexts appends a row. Characters that a cell can't show, such as line breaks, are escaped.
func (t *TableWriter) AddTexts(cells []string) {
	if t.err != nil {
		return // Flush returns the error
	}
	t.hold(cells)
	if len(t.pending) >= maxPending {
		t.err = t.Flush()
	}
}

// hold measures a row, and keeps it.
func (t *TableWriter) hold(cells []string) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = Printable(c)
		if i == len(t.widths) {
			t.widths = append(t.widths, 0)
		}
		t.widths[i] = max(t.widths[i], utf8.RuneCountInString(row[i]))
	}
	t.pending = append(t.pending, row)
}

// line aligns the cells of a row.
func (t *TableWriter) line(row []string) string {
	var b strings.Builder
	for i, c := range row {
		b.WriteString(c)
		if i < len(row)-1 {
			b.WriteString(strings.Repeat(" ", t.widths[i]-utf8.RuneCountInString(c)+gutter))
		}
	}
	return b.String()
}

// Flush prints the rows held back. It returns the table's first error.
func (t *TableWriter) Flush() error {
	if t.err != nil {
		return t.err
	}
	var b bytes.Buffer
	for _, row := range t.pending {
		b.WriteString(t.line(row) + "\n")
	}
	t.pending = t.pending[:0]
	_, err := t.w.Write(b.Bytes())
	t.err = wrote(err)
	return t.err
}

// Printable returns s in a form that fits on one line of a terminal: quoted and escaped if necessary, and - if it is empty.
func Printable(s string) string {
	if s == "" {
		return "-"
	}
	for _, r := range s {
		if !unicode.IsPrint(r) || r == utf8.RuneError {
			return strconv.Quote(s)
		}
	}
	return s
}

// List prints a list in any format. A table has a header, and the cells of each element in a row.
func List[T any](w io.Writer, f Format, list []T, header []string, cells func(T) []any) error {
	if f != Table {
		return Objects(w, f, list)
	}
	t := NewTable(w, header...)
	for _, x := range list {
		t.Add(cells(x)...)
	}
	return t.Flush()
}

// Text prints lines, each made printable.
func Text(w io.Writer, lines ...string) error {
	var b bytes.Buffer
	for _, line := range lines {
		b.WriteString(Printable(line) + "\n")
	}
	_, err := w.Write(b.Bytes())
	return wrote(err)
}
