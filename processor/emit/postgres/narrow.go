package postgres

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// narrowing returns why a column would change a value, or nil. The server makes such changes without an error. A text that is no value
// of the type is left to the server. decimal says that the value is one, so none of its digits is a float's rounding error.
type narrowing func(text string, decimal bool) *pgconn.PgError

var (
	// typeSize finds the length or precision, and the scale, in the name of a type.
	typeSize = regexp.MustCompile(`\((\d+)(?:,(-?\d+))?\)`)
	// subseconds finds the fraction of a second in a time, without its last zeros.
	subseconds = regexp.MustCompile(`:\d\d\.(\d*[1-9])`)
)

// sizeOf returns the length or precision in the name of a type, or -1, and the scale.
func sizeOf(sized string) (size, scale int) {
	m := typeSize.FindStringSubmatch(sized)
	if m == nil {
		return -1, 0
	}
	size, _ = strconv.Atoi(m[1])
	scale, _ = strconv.Atoi(m[2])
	return size, scale
}

// narrowingOf returns nil for a column that keeps or refuses every value.
func narrowingOf(c column) narrowing {
	changes := func(code, verb, text string) *pgconn.PgError {
		return &pgconn.PgError{Code: code, Message: fmt.Sprintf("column %s is %s, which would %s %.60q", quote(c.inTable), c.Sized, verb, text)}
	}
	size, scale := sizeOf(c.Sized)
	rounding := func(keeps keeping) narrowing {
		return func(text string, decimal bool) *pgconn.PgError {
			if f, exact := number(text); exact != nil && !keeps(text, f, exact, decimal) {
				return changes("22003", "round", text)
			}
			return nil
		}
	}
	switch {
	case c.Type == "real":
		return rounding(inFloat(32, c.estimate))
	case c.Type == "double precision" && c.gives != job.RowFloat:
		return rounding(inFloat(64, c.estimate))
	case c.Type == "date" && c.gives == job.RowTime:
		return func(text string, _ bool) *pgconn.PgError {
			if !strings.HasSuffix(text, "T00:00:00.000Z") {
				return changes("22008", "cut", text)
			}
			return nil
		}
	case size < 0 || strings.HasSuffix(c.Type, "[]"):
	case c.Type == "numeric":
		return rounding(inDecimal(scale, c.estimate))
	case c.Type == "character varying":
		return func(text string, _ bool) *pgconn.PgError { // the server refuses a longer text, unless it ends in spaces
			if strings.HasSuffix(text, " ") && utf8.RuneCountInString(text) > size {
				return changes("22001", "cut", text)
			}
			return nil
		}
	case strings.HasPrefix(c.Type, "time") || c.Type == "interval":
		return func(text string, _ bool) *pgconn.PgError {
			if m := subseconds.FindStringSubmatch(text); m != nil && len(m[1]) > size {
				return changes("22008", "round", text)
			}
			return nil
		}
	}
	return nil
}

// maxDigits bounds the texts that are read as numbers.
const maxDigits = 2000

// number reads a number other than zero that is within the range of floats; otherwise exact is nil.
func number(text string) (f float64, exact *big.Rat) {
	text = strings.TrimSpace(text)
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || f == 0 || len(text) > maxDigits {
		return 0, nil
	}
	exact, _ = new(big.Rat).SetString(text)
	return f, exact
}

// distance returns how far a number is from the one that a text spells.
func distance(a *big.Rat, text string) float64 {
	b, _ := new(big.Rat).SetString(text)
	d, _ := b.Sub(a, b).Float64()
	return math.Abs(d)
}

// lastBits is the share of a float that its own rounding may have changed.
const lastBits = 0x1p-51

// keeping reports whether a column keeps a number, which is given as a text, its nearest float, and exactly.
type keeping func(text string, f float64, exact *big.Rat, decimal bool) bool

// inDecimal says which numbers a column with a scale keeps. What floats add far below its last digit, as in 0.1 + 0.2, does not count.
func inDecimal(scale int, estimate bool) keeping {
	unit, _ := new(big.Rat).SetString("1e" + strconv.Itoa(-scale))
	return func(_ string, f float64, exact *big.Rat, decimal bool) bool {
		units := new(big.Rat).Quo(exact, unit)
		if units.IsInt() || exact.IsInt() {
			return units.IsInt()
		}
		return estimate && scale > 0 || !decimal && distance(units, units.FloatString(0)) <= 1e-6+math.Abs(f)*lastBits*math.Pow10(scale)
	}
}

// inFloat says which numbers a column of floats keeps: those that it holds, or prints, as they are.
func inFloat(bits int, estimate bool) keeping {
	return func(text string, f float64, exact *big.Rat, decimal bool) bool {
		held, err := strconv.ParseFloat(strings.TrimSpace(text), bits)
		if err != nil || new(big.Rat).SetFloat64(held).Cmp(exact) == 0 { // the server refuses one that is out of range
			return true
		}
		off := distance(exact, strconv.FormatFloat(held, 'e', -1, bits))
		return off == 0 || !exact.IsInt() && off < 0.5 && (estimate || !decimal && off <= math.Abs(f)*1e-12)
	}
}

// narrowed returns, for each row, why the table would change one of its values, or nil.
func (t *table) narrowed(rows []*job.Row) []*pgconn.PgError {
	reasons := make([]*pgconn.PgError, len(rows))
	if !slices.ContainsFunc(t.columns, func(c column) bool { return c.narrows != nil }) {
		return reasons
	}
	var a arrays
	for _, row := range rows {
		a.addRow(t, row)
	}
	for i, cells := range a.columns {
		for r := 0; r < len(rows) && t.columns[i].narrows != nil; r++ {
			if reasons[r] == nil && cells[r].Valid {
				reasons[r] = t.columns[i].narrows(cells[r].String, t.valueAt(rows[r], i).Kind() == crdt.KindDecimal)
			}
		}
	}
	return reasons
}

// valueAt returns the member of a row's key or the value that a column holds, and null for the other columns.
func (t *table) valueAt(row *job.Row, column int) crdt.Value {
	switch {
	case column >= 2 && column < t.identity:
		return row.KeyValues[column-2]
	case column >= t.identity && column < t.identity+len(row.Values):
		return row.Values[column-t.identity]
	}
	return crdt.Null()
}
