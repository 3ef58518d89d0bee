package mysql

import (
	"cmp"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit/internal/rounding"
	"github.com/watershed-db/watershed/processor/rows"
)

// Even in strict mode the server rounds numbers and times, and cuts trailing spaces. The outlet does that itself, so that it knows what
// a row holds, and can refuse it for a key.

// cell is a value in its column's type. The text of a number or a time has no trailing zeros, so it stays the same in a wider column.
type cell = sql.NullString

// family is a group of the server's types that are converted alike.
type family uint8

const (
	unsupported family = iota
	integers
	decimals
	floats
	texts
	binaries
	identifiers
	documents
	instants
	clocks
)

var integerBits = map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "bigint": 64}

func (f *field) family() family {
	switch f.dataType {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "bit", "year":
		return integers
	case "decimal", "float", "double":
		if f.scale < 0 {
			return floats
		}
		return decimals
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext", "enum", "set":
		return texts
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		return binaries
	case "uuid", "inet4", "inet6":
		return identifiers
	case "json":
		return documents
	case "date", "datetime", "timestamp":
		return instants
	case "time":
		return clocks
	}
	return unsupported
}

func (f *field) isNumber() bool {
	return slices.Contains([]family{integers, decimals, floats}, f.family())
}

// isUntyped reports whether a column's values may spell anything.
func isUntyped(d sinks.FlatColumn) bool { return d.Kind == sqltype.Text || d.Kind == sqltype.Any }

// fits reports whether the column's type is one for the job's values. A key must also be found again by its text.
func (c *column) fits() bool {
	approximate := c.dataType == "float" || (c.dataType == "double" && c.scale >= 0)
	switch family := c.family(); {
	case family == unsupported, c.inKey && (approximate || repertoires[c.charset] == nil):
		return false
	case c.declared.Kind == sqltype.Bytes:
		return family == binaries || family == texts
	case family == texts, family == binaries, family == documents, isUntyped(c.declared):
		return true
	case c.isNumber():
		return c.declared.Kind == sqltype.Bool || c.declared.Kind.IsNumber()
	}
	return c.family() == instants && c.declared.Kind.Base() == sqltype.Timestamptz
}

// convert returns the cell of a value, or why the column can't hold it.
func (c *column) convert(v crdt.Value) (cell, error) {
	if v.IsNull() {
		if c.inKey || !c.nullable || c.declared.NotNull {
			return cell{}, fmt.Errorf("the column %s can't hold null", c.quoted())
		}
		return cell{}, nil
	}
	text, ok := c.spell(v), false
	switch c.family() {
	case integers, decimals, floats:
		text, ok = c.number(text, v.Kind() == crdt.KindFloat)
	case texts:
		text, ok = c.text(text)
	case binaries:
		text, ok = c.bytes(text)
	case identifiers:
		text, ok = c.identifier(text)
	case documents:
		_, ok = normalJSON(text)
	case instants:
		text, ok = c.instant(text)
	case clocks:
		text, ok = c.clock(text)
	}
	if !ok {
		return cell{}, fmt.Errorf("the column %s %s can't hold %.60s", c.quoted(), strings.TrimSpace(c.fullType+" "+c.charset), v.AppendJSON(nil))
	}
	return cell{String: text, Valid: true}, nil
}

// spell returns a value as a text. A column of JSON gets JSON, unless the job declares strings, which then must be JSON already.
func (c *column) spell(v crdt.Value) string {
	isJSON := c.family() == documents || (c.dataType == "longtext" && c.collation == "utf8mb4_bin") // as MariaDB spells JSON
	switch kind := v.Kind(); {
	case kind == crdt.KindBool && c.isNumber():
		if v.Bool() {
			return "1"
		}
		return "0"
	case kind != crdt.KindText && kind != crdt.KindRaw, isJSON && c.declared.Kind != sqltype.Text:
		return string(rows.AppendAsDocument(nil, &c.declared, v))
	case c.declared.Kind == sqltype.Date:
		return strings.TrimSuffix(v.Text(), "T00:00:00.000Z")
	}
	return v.Text()
}

var numeral = regexp.MustCompile(`^[-+]?\d+(\.\d+)?([eE][-+]?\d{1,3})?$`)

// number converts a text for a numeric column. A key may lose only the noise of a float, by the rules of package rounding.
func (c *column) number(text string, isFloat bool) (string, bool) {
	if c.family() == integers {
		if whole, ok := c.integer(text); ok {
			return whole, true
		}
	}
	f, exact := rounding.Number(text)
	switch {
	case !numeral.MatchString(text), f < 0 && c.isUnsigned():
		return "", false
	case exact == nil: // it is zero, or beyond every type
		return "0", strings.Trim(text, "+-0.") == ""
	case c.family() == floats:
		held, err := strconv.ParseFloat(text, c.floatBits())
		return formatFloat(held), err == nil && (!c.inKey || rounding.InFloat(c.floatBits())(text, f, exact, !isFloat))
	case c.inKey && !rounding.InDecimal(max(c.scale, 0))(text, f, exact, !isFloat):
		return "", false
	case c.family() == integers:
		return c.integer(exact.FloatString(0))
	}
	return c.decimal(exact.FloatString(c.scale))
}

func (f *field) isUnsigned() bool {
	return f.dataType == "bit" || strings.Contains(f.fullType, "unsigned")
}

func (f *field) integer(text string) (string, bool) {
	if text == "-0" { // a fraction has been rounded
		text = "0"
	}
	if f.dataType == "year" {
		n, err := strconv.Atoi(text)
		return strconv.Itoa(n), err == nil && (n == 0 || (1901 <= n && n <= 2155))
	}
	bits := cmp.Or(integerBits[f.dataType], f.precision)
	if f.isUnsigned() {
		n, err := strconv.ParseUint(text, 10, bits)
		return strconv.FormatUint(n, 10), err == nil
	}
	n, err := strconv.ParseInt(text, 10, bits)
	return strconv.FormatInt(n, 10), err == nil
}

// decimal takes a number with the column's scale. FLOAT(M,D) and DOUBLE(M,D), which no key has, round it to their bits too.
func (f *field) decimal(text string) (string, bool) {
	if strings.Trim(text, "-0.") == "" {
		return "0", true
	}
	if f.dataType != "decimal" {
		held, _ := strconv.ParseFloat(text, f.floatBits())
		text = strconv.FormatFloat(held, 'f', f.scale, 64)
	}
	whole, _, _ := strings.Cut(strings.TrimLeft(text, "-0"), ".")
	return trimZeros(text), len(whole) <= f.precision-f.scale
}

func (f *field) floatBits() int {
	if f.dataType == "float" {
		return 32
	}
	return 64
}

func formatFloat(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

// trimZeros removes the zeros at the end of a fraction.
func trimZeros(text string) string {
	if !strings.Contains(text, ".") {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// constant returns a cell in SQL. A number has no quotes, or the server might compare it as a float.
func (c *column) constant(v cell) string {
	switch {
	case !v.Valid:
		return "NULL"
	case c.isNumber():
		return v.String
	case c.family() == binaries:
		return fmt.Sprintf("X'%x'", v.String)
	}
	return literal(v.String)
}

// selected returns the expression that prints the column with all its digits, and without ZEROFILL.
func (c *column) selected() string {
	switch {
	case c.family() == floats: // as a text, the longest would lose a digit
		return c.quoted() + " + 0e0"
	case c.isNumber():
		return "CONCAT(" + c.quoted() + " + 0)"
	}
	return c.quoted()
}

// normal returns the same text for a cell, and for what selected prints of it.
func (c *column) normal(text string) string {
	switch c.family() {
	case decimals, instants, clocks:
		return trimZeros(text)
	case floats:
		f, _ := strconv.ParseFloat(text, 64) // it is a number
		return formatFloat(f)
	case documents:
		text, _ = normalJSON(text)
	case identifiers:
		text, _ = c.identifier(text)
	}
	return text
}
