package decode

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// Shape is what Recognize detects in a CSV file from the columns that a job reads: the header line and the separator.
type Shape struct {
	Line int // of the header, from 1
	Size int // bytes up to the end of the header
	Layout
}

// As returns the layout for a source that declares columns, or none. It fails with ErrColumns.
func (s *Shape) As(columns []Column) (Layout, error) {
	if columns == nil {
		return s.Layout, nil
	}
	c := &candidate{line: s.Line, columns: s.Columns}
	err := c.declared(columns)
	return Layout{Columns: c.columns, Dialect: s.Dialect}, err
}

// Known is what a job says of a CSV source before a file of it is seen.
type Known struct {
	Wanted    []string // the columns that the job reads, at least one
	Columns   []Column // declared ones, nil if the header names them
	Dialect   Dialect
	Separator bool // declared
	Decimal   bool // declared
	Skip      int  // lines before the header; -1 where it is to be found
}

// ErrEmpty is returned for a file that holds nothing but white space.
var ErrEmpty = errors.New("the file is empty")

const (
	headerLines = 20      // among which a header is looked for
	separators  = ",;\t|" // detected without a declaration
)

// Recognize finds the header line and the separator of a file by its beginning: the first line that has all columns that the job
// reads, whatever separates them. It fails with ErrEmpty, ErrColumns or ErrMalformed.
func Recognize(beginning []byte, known Known) (*Shape, error) {
	if len(bytes.TrimSpace(beginning)) == 0 {
		return nil, ErrEmpty
	}
	among := separators
	if known.Separator {
		among = string(rune(known.Dialect.separator()))
	}
	var best *candidate
	for i, at := 1, 0; at < len(beginning) && i <= max(headerLines, known.Skip+1); i++ {
		size := lineSize(beginning[at:])
		line := bytes.TrimSuffix(bytes.TrimSuffix(beginning[at:at+size], []byte("\n")), []byte("\r"))
		at += size
		if i <= known.Skip || len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if !utf8.Valid(line) {
			return nil, fmt.Errorf("%w: line %d is not UTF-8; declare the file's encoding, such as %w", ErrMalformed, i, strict.Setting("csv: {encoding: windows-1252}"))
		}
		for _, sep := range []byte(among) {
			if c := known.try(i, at, line, sep); c.better(best) {
				best = c
			}
		}
		if best != nil && best.err == nil || known.Skip >= 0 {
			break
		}
	}
	if best == nil {
		return nil, fmt.Errorf("%w: there is no header line", ErrColumns)
	}
	if best.err != nil && looksLikeJSON(beginning) {
		return nil, fmt.Errorf("%w: the file looks like JSON, not CSV; declare %w", ErrMalformed, strict.Setting("format: json"))
	}
	if best.err != nil {
		return nil, best.err
	}
	return known.shape(best), nil
}

// looksLikeJSON reports whether a text begins with an object or a list of them.
func looksLikeJSON(text []byte) bool {
	text = bytes.TrimSpace(text)
	if list, ok := bytes.CutPrefix(text, []byte("[")); ok {
		text = bytes.TrimSpace(list)
	}
	object, ok := bytes.CutPrefix(text, []byte("{"))
	return ok && bytes.HasPrefix(bytes.TrimSpace(object), []byte(`"`))
}

// lineSize returns the bytes of the first line with its end. A quoted name may go over several lines.
func lineSize(b []byte) int {
	size, quotes := 0, 0
	for range headerLines {
		end := bytes.IndexByte(b[size:], '\n') + 1
		if end == 0 {
			end = len(b) - size
		}
		quotes += bytes.Count(b[size:size+end], []byte{'"'})
		if size += end; quotes%2 == 0 {
			return size
		}
	}
	if end := bytes.IndexByte(b, '\n'); end >= 0 { // that quote was none
		return end + 1
	}
	return len(b)
}

// candidate is a line read as the header with one separator.
type candidate struct {
	line      int
	size      int // up to its end
	separator byte
	columns   []Column
	found     int  // wanted columns
	spaced    bool // a space follows every separator
	err       error
}

// better prefers what has all columns, then more of them, then the earlier line, then more columns at all.
func (c *candidate) better(than *candidate) bool {
	switch {
	case than == nil:
		return true
	case (c.err == nil) != (than.err == nil):
		return c.err == nil
	case c.found != than.found:
		return c.found > than.found
	case c.line != than.line:
		return false
	}
	return len(c.columns) > len(than.columns)
}

func (k *Known) try(line, size int, text []byte, separator byte) *candidate {
	c := &candidate{line: line, size: size, separator: separator}
	d := Delimited{dialect: k.Dialect}
	d.dialect.Separator = separator
	for i := 0; i <= len(text); {
		field, next, err := d.field(text, i)
		if err != nil {
			c.err = fmt.Errorf("line %d, read as the header: %w", line, err)
			return c
		}
		c.columns = append(c.columns, Column{Name: string(field)})
		i = next
	}
	c.spaced = len(c.columns) > 1 && !slices.ContainsFunc(c.columns[1:], func(x Column) bool { return !strings.HasPrefix(x.Name, " ") })
	if k.Columns != nil {
		c.err = c.declared(k.Columns)
		return c
	}
	c.err = c.adopt(lists.Map(k.Wanted, func(name string) Column { return Column{Name: name} }))
	return c
}

// find returns the column of a name: the one that has it, or else the only one that differs as foldName allows.
func (c *candidate) find(name string) (int, error) {
	var exact, alike []int
	folded := foldName(name)
	for i, column := range c.columns {
		if column.Name == name {
			exact = append(exact, i)
		} else if foldName(column.Name) == folded {
			alike = append(alike, i)
		}
	}
	fits := exact
	if len(exact) == 0 {
		fits = alike
	}
	switch len(fits) {
	case 0:
		return 0, fmt.Errorf("there is no column %q", name)
	case 1:
		return fits[0], nil
	}
	return 0, fmt.Errorf("the column name %q is ambiguous: it matches column %d (%q) and column %d (%q)", name, fits[0]+1, c.columns[fits[0]].Name, fits[1]+1, c.columns[fits[1]].Name)
}

// foldName normalises a name. It ignores letter case, spaces, _ and - between words, and the encoding of accents.
func foldName(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || r == '_' || r == '-' })
	return cases.Fold().String(norm.NFC.String(strings.Join(words, " ")))
}

// declared finds the columns that the job declares in the line, and takes their names and types. The line may have more, and another order.
func (c *candidate) declared(columns []Column) error {
	for len(c.columns) > len(columns) && strings.TrimSpace(c.columns[len(c.columns)-1].Name) == "" {
		c.columns = c.columns[:len(c.columns)-1]
	}
	if slices.EqualFunc(c.columns, columns, func(a, b Column) bool { return foldName(a.Name) == foldName(b.Name) }) {
		c.found, c.columns = len(columns), slices.Clone(columns) // their order tells apart names that are alike
		return nil
	}
	c.columns = slices.Clone(c.columns)
	return c.adopt(columns)
}

// adopt gives the line's columns the names and types of those that the job has.
func (c *candidate) adopt(columns []Column) (missing error) {
	for _, column := range columns {
		at, err := c.find(column.Name)
		if err != nil {
			missing = errors.Join(missing, err)
			continue
		}
		c.found++
		c.columns[at] = column
	}
	if missing != nil {
		return fmt.Errorf("%w: line %d, read as the header, has %s: %w", ErrColumns, c.line, listed(c.columns), missing)
	}
	return nil
}

func listed(columns []Column) string {
	names := lists.Map(columns[:min(len(columns), 20)], func(c Column) string { return fmt.Sprintf("%.60q", c.Name) })
	if len(columns) > 20 {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

func (k *Known) shape(c *candidate) *Shape {
	s := &Shape{Line: c.line, Size: c.size, Layout: Layout{Columns: c.columns, Dialect: k.Dialect}}
	s.Dialect.Separator, s.Dialect.Encoding = c.separator, ""
	s.Dialect.Spaced = c.spaced
	if !k.Decimal && c.separator != ',' && k.Dialect.Notation == 0 {
		s.Dialect.Notation = crdt.NewNotation(crdt.EitherDecimal, 0)
		s.Dialect.Decimals = &Decimals{Comma: c.separator == ';'}
	}
	return s
}
