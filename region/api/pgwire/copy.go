package pgwire

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// COPY is a SELECT whose rows are sent in another form. Clients rely on how PostgreSQL cuts that form into messages: one for each row,
// and the binary header in the same message as what follows it.

const (
	binaryHeader  = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00" // its signature, no flags and no extension
	binaryTrailer = "\xff\xff"
	// endOfData is a line that ends the input of COPY FROM.
	endOfData = `\.`
)

// copyPlan is what a COPY sends. The protocol describes the statement itself as having no columns.
type copyPlan struct {
	*copyOptions
	columns []query.Column
}

func (c *session) planCopy(ctx context.Context, s *sql.Copy, params []sqltype.Type) (*plan, error) {
	selected, err := c.planRows(ctx, s.Select, s.Subscribe, params)
	if err != nil {
		return nil, err
	}
	o, err := readCopyOptions(s, selected.columns)
	if err != nil {
		return nil, err
	}
	return &plan{tag: "COPY", params: selected.params, parts: selected.parts, rows: selected.rows, follow: selected.follow, copies: &copyPlan{o, selected.columns}}, nil
}

// copyOut sends all rows of a COPY. After an error the client gets no trailer and no CopyDone, so it can't take a part for the whole.
func (c *session) copyOut(p *portal) (n int, err error) {
	w := copyWriter{copyOptions: p.plan.copies.copyOptions, zone: c.settings.zone()}
	var code int16 = pgproto3.TextFormat
	if w.format == binaryFormat {
		code = pgproto3.BinaryFormat
		w.unsent = binaryHeader
	}
	w.fields = formats{code}.fields(p.plan.copies.columns)
	c.out.send(&pgproto3.CopyOutResponse{OverallFormat: byte(code), ColumnFormatCodes: slices.Repeat([]uint16{uint16(code)}, len(w.fields))})
	if w.header {
		c.out.add(w.appendHeader(c.out.pending))
	}
	if n, err = c.sendRows(p, 0, w.appendRow); err != nil {
		return n, err
	}
	if w.format == binaryFormat {
		c.out.send(&pgproto3.CopyData{Data: []byte(w.unsent + binaryTrailer)})
	}
	c.out.send(&pgproto3.CopyDone{})
	return n, nil
}

// copyWriter makes the messages of one COPY.
type copyWriter struct {
	*copyOptions
	fields []field
	zone   *time.Location
	unsent string // the binary header, until a message has it
	value  []byte // reused for a value before it is escaped
}

// appendHeader appends the line with the columns' names, to which FORCE_QUOTE does not apply.
func (w *copyWriter) appendHeader(b []byte) []byte {
	start := len(b)
	b = append(b, 'd', 0, 0, 0, 0)
	for i, f := range w.fields {
		if i > 0 {
			b = append(b, w.delimiter)
		}
		b = w.appendValue(b, []byte(f.name), false)
	}
	return sized(append(b, '\n'), start)
}

// appendRow appends the CopyData of a row.
func (w *copyWriter) appendRow(b []byte, values []crdt.Value) (_ []byte, err error) {
	start := len(b)
	b = append(b, 'd', 0, 0, 0, 0)
	if w.format == binaryFormat {
		b, err = appendValues(append(b, w.unsent...), w.fields, values, w.zone)
		w.unsent = ""
		return sized(b, start), err
	}
	for i, f := range w.fields {
		if i > 0 {
			b = append(b, w.delimiter)
		}
		if values[i].IsNull() {
			b = append(b, w.null...)
			continue
		}
		w.value, err = f.append(w.value[:0], values[i], w.zone)
		if err != nil {
			return b, err
		}
		b = w.appendValue(b, w.value, w.quoted[i])
	}
	return sized(append(b, '\n'), start), nil
}

func (w *copyWriter) appendValue(b, value []byte, quoted bool) []byte {
	switch {
	case w.format == textFormat:
		return w.appendEscaped(b, value)
	case quoted || w.needsQuotes(value):
		return w.appendQuoted(b, value)
	}
	return append(b, value...)
}

// letters has the escapes of the text format for control characters.
var letters = [256]byte{'\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v'}

func (w *copyWriter) appendEscaped(b, value []byte) []byte {
	for _, c := range value {
		switch {
		case letters[c] != 0:
			b = append(b, '\\', letters[c])
		case c == '\\' || c == w.delimiter:
			b = append(b, '\\', c)
		default:
			b = append(b, c)
		}
	}
	return b
}

// needsQuotes reports whether a reader of CSV would take a bare value for something else.
func (w *copyWriter) needsQuotes(value []byte) bool {
	return string(value) == w.null || (len(w.fields) == 1 && string(value) == endOfData) ||
		slices.ContainsFunc(value, func(c byte) bool { return c == w.delimiter || c == w.quote || c == '\n' || c == '\r' })
}

func (w *copyWriter) appendQuoted(b, value []byte) []byte {
	b = append(b, w.quote)
	for _, c := range value {
		if c == w.quote || c == w.escape {
			b = append(b, w.escape)
		}
		b = append(b, c)
	}
	return append(b, w.quote)
}
