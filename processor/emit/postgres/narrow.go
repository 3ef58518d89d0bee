package postgres

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/rounding"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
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

// narrowingOf returns nil for a column that keeps or refuses every value, and for one outside the key, which the server may round.
func narrowingOf(c column) narrowing {
	changes := func(code, verb, text string) *pgconn.PgError {
		return &pgconn.PgError{Code: code, Message: fmt.Sprintf("column %s is %s, which would %s %.60q", quote(c.inTable), c.Sized, verb, text)}
	}
	size, scale := sizeOf(c.Sized)
	rounds := func(keeps rounding.Keeping) narrowing {
		return func(text string, decimal bool) *pgconn.PgError {
			if f, exact := rounding.Number(text); exact != nil && !keeps(text, f, exact, decimal) {
				return changes("22003", "round", text)
			}
			return nil
		}
	}
	switch {
	case !c.unique:
	case c.Type == "money":
		return rounds(rounding.InDecimal(moneyPlaces))
	case c.Type == "real":
		return rounds(rounding.InFloat(32))
	case c.Type == "double precision" && c.gives != plan.RowFloat:
		return rounds(rounding.InFloat(64))
	case c.Type == "date" && c.gives == plan.RowTime:
		return func(text string, _ bool) *pgconn.PgError {
			t, far := special.ParseTime(text)
			if _, isDate := t.Days(); !(far && isDate) && !strings.HasSuffix(text, "T00:00:00.000Z") {
				return changes("22008", "cut", text)
			}
			return nil
		}
	case size < 0 || strings.HasSuffix(c.Type, "[]"):
	case c.Type == "numeric":
		return rounds(rounding.InDecimal(scale))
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

// moneyPlaces are those of money in most locales.
const moneyPlaces = 2

// warnOfColumns names the columns of an inspected table that would not store the job's values as they are.
func (t *table) warnOfColumns(spec emit.Spec) {
	for _, c := range t.columns[2 : t.identity+t.values] {
		if c.inTable != "" {
			c.capacity().Warn(spec, quote(c.inTable)+" "+c.Sized+" of table "+t.String(), c.given, c.unique)
		}
	}
}

func (s storedType) capacity() rounding.Capacity {
	size, scale := sizeOf(s.Sized)
	switch typ := strings.TrimSuffix(s.Type, "[]"); {
	case typ == "real":
		return rounding.Float32
	case typ == "double precision":
		return rounding.Float64
	case typ == "money":
		return rounding.Places(moneyPlaces)
	case typ == "date":
		return rounding.Days
	case typ == "bytea":
		return rounding.Bytes
	case slices.Contains(numbers[:3], s.Type), typ == "numeric" && size >= 0:
		return rounding.Places(scale)
	case size >= 0 && (strings.HasPrefix(typ, "time") || typ == "interval"):
		return rounding.Seconds(size)
	}
	return rounding.Capacity{}
}

// narrowed returns, for each row, why the table would change one of its values, or nil.
func (t *table) narrowed(rows []*rows.Row) []*pgconn.PgError {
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
func (t *table) valueAt(row *rows.Row, column int) crdt.Value {
	switch {
	case column >= 2 && column < t.identity:
		return row.KeyValues[column-2]
	case column >= t.identity && column < t.identity+len(row.Values):
		return row.Values[column-t.identity]
	}
	return crdt.Null()
}
