package consume

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/output"
)

// Selection says which records are printed, and what of them besides their values.
type Selection struct {
	Offsets, Keys, Headers bool
	Tombstones             bool  // it implies Keys
	Limit                  int64 // 0 for none
}

// columns returns the names of what is printed of a record.
func (s Selection) columns() (names []string) {
	if s.Offsets {
		names = append(names, "partition", "offset", "timestamp")
	}
	if s.Keys || s.Tombstones {
		names = append(names, "key")
	}
	if s.Headers {
		names = append(names, "headers")
	}
	return append(names, "value")
}

// Printer prints records. In JSON a record is its value, or an object if more is selected.
type Printer struct {
	Selection
	decoder *Decoder
	format  output.Format
	out     *bufio.Writer
	table   *output.TableWriter
	warn    func(text string)

	printed, skipped, undecoded int64
}

// NewPrinter returns a printer, which must be closed. warn gets what a user should know about the output.
func NewPrinter(w io.Writer, f output.Format, s Selection, d *Decoder, warn func(text string)) *Printer {
	p := &Printer{Selection: s, decoder: d, format: f, out: bufio.NewWriter(w), warn: warn}
	if f == output.Table {
		p.table = output.NewTable(p.out, lists.Map(s.columns(), strings.ToUpper)...)
	}
	return p
}

// Print prints a batch, and reports whether the limit allows more.
func (p *Printer) Print(ctx context.Context, b log.Batch) (more bool, err error) {
	for i := range b.Records {
		r := &b.Records[i]
		if r.Value == nil && !p.Tombstones {
			p.skipped++
			continue
		}
		cells, err := p.cellsOf(ctx, b.Partition, r)
		if err != nil {
			return false, fmt.Errorf("%s offset %d: %w", b.Partition, r.Offset, err)
		}
		p.add(cells)
		p.printed++
		if p.printed == p.Limit {
			return false, p.flush()
		}
	}
	return true, p.flush()
}

// cellsOf returns a line of JSON for each of the columns.
func (p *Printer) cellsOf(ctx context.Context, in log.Partition, r *log.Record) (cells []json.RawMessage, failed error) {
	decoded := func(what string, b []byte, decode func(context.Context, []byte) (json.RawMessage, error)) json.RawMessage {
		if b == nil {
			return plain(b)
		}
		text, err := decode(ctx, b)
		switch {
		case errors.As(err, new(Undecodable)):
			p.undecoded++
			if p.undecoded == 1 {
				p.warn(fmt.Sprintf("the %s at %s offset %d is not decoded: %v", what, in, r.Offset, err))
			}
		case err != nil:
			failed = err
		case text != nil:
			return text
		}
		return plain(b)
	}
	if p.Offsets {
		at := []byte("null")
		if r.Timestamp != log.NoTimestamp {
			at = crdt.AppendQuoted(nil, output.Time(r.Timestamp))
		}
		cells = append(cells, strconv.AppendInt(nil, int64(in.Index), 10), strconv.AppendInt(nil, r.Offset, 10), at)
	}
	if p.Keys || p.Tombstones {
		cells = append(cells, decoded("key", r.Key, p.decoder.framed))
	}
	if p.Headers {
		cells = append(cells, headersOf(r))
	}
	cells = append(cells, decoded("value", r.Value, p.decoder.Value))
	return cells, failed
}

// headersOf returns an object with a record's headers. A name that comes several times has an array of its values.
func headersOf(r *log.Record) json.RawMessage {
	var names []string
	values := make(map[string][]string)
	for _, h := range r.Headers {
		if values[h.Key] == nil {
			names = append(names, h.Key)
		}
		values[h.Key] = append(values[h.Key], string(plain(h.Value)))
	}
	return object(names, lists.Map(names, func(name string) json.RawMessage {
		if len(values[name]) == 1 {
			return []byte(values[name][0])
		}
		return []byte("[" + strings.Join(values[name], ",") + "]")
	}))
}

func object(names []string, values []json.RawMessage) json.RawMessage {
	b := []byte{'{'}
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(crdt.AppendQuoted(b, name), ':'), values[i]...)
	}
	return append(b, '}')
}

// add prints one record. An error shows at the next flush.
func (p *Printer) add(cells []json.RawMessage) {
	if p.table != nil {
		p.table.AddTexts(lists.Map(cells, forPeople))
		return
	}
	record := cells[0]
	if len(cells) > 1 {
		record = object(p.columns(), cells)
	}
	line := p.out.AvailableBuffer()
	switch {
	case p.format == output.Lines:
		line = append(appendEscaped(line, record), '\n')
	case p.printed == 0:
		line = appendEscaped(append(line, "[\n  "...), record)
	default:
		line = appendEscaped(append(line, ",\n  "...), record)
	}
	_, _ = p.out.Write(line)
}

// forPeople returns a cell of the table: a text without its quotes, and anything else as JSON.
func forPeople(cell json.RawMessage) string {
	var text string
	if cell[0] == '"' && json.Unmarshal(cell, &text) == nil {
		return text // the table escapes it
	}
	return string(appendEscaped(nil, cell))
}

func (p *Printer) flush() error {
	if p.table != nil && p.printed > 0 { // the header waits for the widths of the first records
		if err := p.table.Flush(); err != nil {
			return err
		}
	}
	if err := p.out.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// Close ends the output, and tells what is missing from it.
func (p *Printer) Close() error {
	switch {
	case p.format == output.JSON && p.printed == 0:
		_, _ = p.out.WriteString("[]\n")
	case p.format == output.JSON:
		_, _ = p.out.WriteString("\n]\n")
	}
	err := p.flush()
	if p.undecoded > 1 {
		p.warn(fmt.Sprintf("%d keys and values are not decoded", p.undecoded))
	}
	if p.skipped > 0 {
		p.warn(fmt.Sprintf("records without a value are left out: %d; --tombstones prints them", p.skipped))
	}
	return err
}

// Printed returns the number of records printed so far.
func (p *Printer) Printed() int64 { return p.printed }
