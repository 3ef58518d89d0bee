package decode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/strict"
)

// Dialect says how a CSV source writes its records. The zero Dialect is RFC 4180 in UTF-8, with a decimal point.
type Dialect struct {
	Separator byte // 0 is a comma
	Notation  crdt.Notation
	Nulls     []string // fields that stand for null besides the empty one
	Escape    byte     // in quoted fields, what stands behind it stands for itself; 0 for none
	Spaced    bool     // a space after the separator belongs to it
	Loose     bool     // quotes inside a field are literal
	Encoding  string   // a name that Encoding knows; "" is UTF-8
	// Decimals is not nil for a file that does not tell which decimal character it has: it hears of every number.
	Decimals *Decimals
}

// Layout says what the records of a source look like, where its job does not say all of it.
type Layout struct {
	Columns []Column // of CSV
	Dialect Dialect
	// Of Avro and Protobuf: the type of all records of a file that tells it; and the schemas that records name.
	Writer  *schema.Type
	Writers schema.Writers
	Noted   **schema.Type // see Schemas
	// Deployment is the one that reads the records, or "". Only it skips the duplicates that its own jobs have written.
	Deployment string
	// Private says that what is made of the records never leaves the process.
	Private bool
}

// separator returns the byte between two fields.
func (d *Dialect) separator() byte {
	if d.Separator == 0 {
		return ','
	}
	return d.Separator
}

// Encoding returns the character encoding of that name, such as windows-1252, nil for UTF-8.
func Encoding(name string) (encoding.Encoding, error) {
	if name == "" {
		return nil, nil
	}
	e, err := htmlindex.Get(name)
	if err != nil {
		return nil, fmt.Errorf("unknown character encoding %q", name)
	}
	if canonical, err := htmlindex.Name(e); err == nil && canonical == "utf-8" {
		return nil, nil
	}
	return e, nil
}

// ErrDecimals is wrapped by the error about a file whose numbers could mean two things.
var ErrDecimals = errors.New("the CSV file's numbers can't be read until you declare whether its decimal separator is a point or a comma")

// Decimals finds out which decimal character a file has, from the numbers that the job reads of it: it can't be both a
// comma and a point, and 1.234 alone could be either number. It is not safe for concurrent use.
type Decimals struct {
	Comma bool // what separates fields says that a lone comma is a decimal one
	// The first number with a comma, and with a point, and whether one was seen that can't have a separator of thousands there.
	comma, point         string
	commaSure, pointSure bool
}

// see takes the text of a field that is used as a number.
func (d *Decimals) see(text []byte) {
	comma, point, rest := 0, 0, text
	for len(rest) >= 8 && noDigits(binary.LittleEndian.Uint64(rest)^zeros) == 0 {
		rest = rest[8:]
	}
	for _, c := range rest {
		switch {
		case c == ',':
			comma++
		case c == '.':
			point++
		case c-'0' > 9 && c != '-' && c != '+':
			return // no number, or one with an exponent, which has no separators of thousands
		}
	}
	switch {
	case comma+point == 0 || comma > 0 && point > 0 || comma > 1 || point > 1: // with both it is a number only where both are declared
		return
	case comma == 1 && (d.comma == "" || !d.commaSure):
		d.comma, d.commaSure = string(text), !grouped(text)
	case point == 1 && (d.point == "" || !d.pointSure):
		d.point, d.pointSure = string(text), !grouped(text)
	}
}

// Add adds o's observations to d, after d's own.
func (d *Decimals) Add(o *Decimals) {
	if o.comma != "" && (d.comma == "" || !d.commaSure) {
		d.comma, d.commaSure = o.comma, o.commaSure
	}
	if o.point != "" && (d.point == "" || !d.pointSure) {
		d.point, d.pointSure = o.point, o.pointSure
	}
}

// grouped reports whether what separates the digits of text could separate thousands: 1.234, but not 0.123, 12.5 or 1234.567.
func grouped(text []byte) bool {
	s := strings.TrimLeft(string(text), "+-")
	i := strings.IndexAny(s, ".,")
	return i >= 1 && i <= 3 && len(s)-i-1 == 3 && s[0] != '0'
}

// Err returns what is in doubt about the numbers seen so far; at the end it also tells of those that another number might have
// explained.
func (d *Decimals) Err(end bool) error {
	switch {
	case d == nil:
	case d.comma != "" && d.point != "":
		return fmt.Errorf(`%w: %s and %s stand in it; declare %w or the other way round`,
			ErrDecimals, d.comma, d.point, strict.Setting(`csv: {decimal: ",", thousands: "."}`))
	case end && d.point != "" && !d.pointSure:
		return fmt.Errorf(`%w: %s may have a decimal point or be a thousand and more; declare %w, or %w`,
			ErrDecimals, d.point, strict.Setting(`csv: {decimal: "."}`), strict.Setting(`csv: {decimal: ",", thousands: "."}`))
	case end && d.comma != "" && !d.commaSure && !d.Comma:
		return fmt.Errorf(`%w: %s may have a decimal comma or be a thousand and more; declare %w, or %w`,
			ErrDecimals, d.comma, strict.Setting(`csv: {decimal: ","}`), strict.Setting(`csv: {thousands: ","}`))
	}
	return nil
}

// checkText returns an error for a record that is too long or not UTF-8.
func checkText(record []byte) error {
	if len(record) > MaxRecord {
		return tooLong(len(record))
	}
	if !utf8.Valid(record) {
		return malformed(invalidAt(record), NoUTF8)
	}
	return nil
}

func invalidAt(b []byte) int {
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n < 2 {
			return i
		}
		i += n
	}
	return 0
}
