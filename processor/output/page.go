package output

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// Page collects lines and tables, and makes them fit a width.
type Page struct {
	// Width is the most characters that a line may have. With 0 nothing is wrapped or left out.
	Width int
	text  bytes.Buffer
}

// Text adds lines, each made printable.
func (p *Page) Text(lines ...string) {
	for _, line := range lines {
		p.add(Printable(line))
	}
}

// Gap adds an empty line.
func (p *Page) Gap() { p.add("") }

// Table adds a table, whose cells are as for TableWriter.Add. While it is too wide, the last column but one is left out. So the
// first and the last column always stay, and the others keep their places. A line below names those that are missing.
func (p *Page) Table(header []string, rows [][]any) {
	t := NewTable(nil, header...)
	for _, cells := range rows {
		t.hold(textsOf(cells))
	}
	last := len(header) - 1
	kept := last
	for ; p.Width > 0 && t.width() > p.Width && kept > 1; kept-- {
		t.remove(kept - 1)
	}
	for _, row := range t.pending {
		p.add(t.line(row))
	}
	if kept < last {
		p.Text("(--wide adds " + strings.Join(header[kept:last], ", ") + ")")
	}
}

// Print writes the page.
func (p *Page) Print(w io.Writer) error {
	_, err := w.Write(p.text.Bytes())
	return wrote(err)
}

// add adds a line. What does not fit continues on further lines, indented.
func (p *Page) add(line string) {
	const hanging = "    "
	indent := ""
	for p.Width > 0 && len(indent)+utf8.RuneCountInString(line) > p.Width {
		end := breakIn(string([]rune(line)[:p.Width-len(indent)]))
		p.text.WriteString(indent + strings.TrimRight(line[:end], " ") + "\n")
		line, indent = strings.TrimLeft(line[end:], " "), hanging
	}
	p.text.WriteString(indent + line + "\n")
}

// breakIn returns where a full line is broken: in its second half after a clause, or else after a word, or else at its end.
func breakIn(line string) int {
	for _, mark := range []string{"; ", ": ", ", ", " "} {
		if i := strings.LastIndex(line, mark); i > len(line)/2 {
			return i + len(mark)
		}
	}
	return len(line)
}

// width returns the characters of the longest row.
func (t *TableWriter) width() (sum int) {
	for _, w := range t.widths {
		sum += w + gutter
	}
	return sum - gutter
}

// remove takes a column out of the rows that are held back.
func (t *TableWriter) remove(column int) {
	t.widths = slices.Delete(t.widths, column, column+1)
	for i, row := range t.pending {
		t.pending[i] = slices.Delete(row, column, column+1)
	}
}
