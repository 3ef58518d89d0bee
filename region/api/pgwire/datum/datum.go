// Package datum writes values as PostgreSQL does, in text and in binary, and reads the parameters of its clients.
package datum

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/times"
)

// Form says how values are written.
type Form struct {
	Binary bool
	Zone   *time.Location // of instants in text
}

const (
	// epoch is the start of the year 2000 in Unix microseconds. Binary times count from it.
	epoch        = 946_684_800_000_000
	microsPerDay = 86_400_000_000
	// jsonbVersion begins a binary jsonb.
	jsonbVersion = 1
)

// Append appends a value of a column of a type. The value is not null.
func Append(b []byte, v crdt.Value, t pgcatalog.Type, f Form) ([]byte, error) {
	inBinary := f.Binary
	switch kind := v.Kind(); {
	case t == pgcatalog.Char && inBinary:
		return append(b, (v.Text() + "\x00")[0]), nil
	case (t == pgcatalog.Text || t == pgcatalog.Char || t == pgcatalog.JSON || (t == pgcatalog.Interval && !inBinary)) && kind == crdt.KindText:
		return append(b, v.Text()...), nil
	case t == pgcatalog.Document && kind == crdt.KindText:
		return appendDocument(b, v.Text(), inBinary)
	case t == pgcatalog.JSONB && inBinary:
		return v.AppendJSON(append(b, jsonbVersion)), nil
	case t == pgcatalog.JSONB:
		return v.AppendJSON(b), nil
	case t == pgcatalog.Bool && kind == crdt.KindBool:
		return append(b, boolByte(v.Bool(), inBinary)), nil
	case t == pgcatalog.Bigint && kind == crdt.KindInt && inBinary:
		return binary.BigEndian.AppendUint64(b, uint64(v.Int())), nil
	case t == pgcatalog.OID && kind == crdt.KindInt && inBinary:
		return binary.BigEndian.AppendUint32(b, uint32(v.Int())), nil
	case (t == pgcatalog.Bigint || t == pgcatalog.OID) && kind == crdt.KindInt:
		return strconv.AppendInt(b, v.Int(), 10), nil
	case t == pgcatalog.Double && kind == crdt.KindFloat:
		return appendFloat(b, v.Float(), inBinary), nil
	case t == pgcatalog.Numeric && kind == crdt.KindFloat:
		return appendNumeric(b, strconv.FormatFloat(v.Float(), 'f', -1, 64), inBinary), nil
	case t == pgcatalog.Numeric && kind == crdt.KindDecimal:
		return appendNumeric(b, string(v.AppendJSON(nil)), inBinary), nil
	case (t == pgcatalog.Double || t == pgcatalog.Numeric) && kind == crdt.KindText:
		if n, ok := special.Number(v.Text()); ok {
			return appendNotFinite(b, n, t, inBinary), nil
		}
	case (t == pgcatalog.Timestamptz || t == pgcatalog.Timestamp || t == pgcatalog.Date) && kind == crdt.KindText:
		return appendTime(b, v.Text(), t, f)
	case t == pgcatalog.Interval:
		if us, ok := times.ParseInterval(v.Text()); ok { // its microseconds, days and months
			b = binary.BigEndian.AppendUint64(b, uint64(us%microsPerDay))
			return append(binary.BigEndian.AppendUint32(b, uint32(us/microsPerDay)), 0, 0, 0, 0), nil
		}
	case kind == crdt.KindList:
		if element, ok := pgcatalog.ElementOf(t.OID); ok {
			element.Documents = t.Documents
			return appendArray(b, v, element, f)
		}
	}
	return b, fmt.Errorf("can't send the query's result: the value %.64s can't be encoded as the PostgreSQL type %s of its column. Leave that column out of the query", v.AppendJSON(nil), t.Name)
}

// maxDocument bounds the text of a jsonb, which is longer than the value where that has exponents.
const maxDocument = 64 << 20

func appendDocument(b []byte, document string, inBinary bool) ([]byte, error) {
	text, ok := expr.PrintedJSON(document, maxDocument)
	if !ok {
		return b, fmt.Errorf("can't send the query's result: a jsonb has more than %d MiB as a text. Cast that column to json", maxDocument>>20)
	}
	if inBinary {
		b = append(b, jsonbVersion)
	}
	return append(b, text...), nil
}

func boolByte(is, inBinary bool) byte {
	forms := "ft"
	if inBinary {
		forms = "\x00\x01"
	}
	if is {
		return forms[1]
	}
	return forms[0]
}

func appendFloat(b []byte, f float64, inBinary bool) []byte {
	switch size := math.Abs(f); {
	case inBinary:
		return binary.BigEndian.AppendUint64(b, math.Float64bits(f))
	case size != 0 && size < 1e-4 || size >= 1e15:
		return strconv.AppendFloat(b, f, 'e', -1, 64)
	}
	return strconv.AppendFloat(b, f, 'f', -1, 64)
}

// numericSigns has the sign of a binary numeric that is not finite.
var numericSigns = map[string]uint64{special.NaN: 0xc000, special.Infinity: 0xd000, special.MinusInfinity: 0xf000}

func appendNotFinite(b []byte, f float64, of pgcatalog.Type, inBinary bool) []byte {
	switch text := special.NumberText(f); {
	case !inBinary:
		return append(b, text...)
	case of == pgcatalog.Numeric:
		return binary.BigEndian.AppendUint64(b, numericSigns[text]<<16)
	}
	return appendFloat(b, f, inBinary)
}

// appendNumeric appends a number that is given by its digits, without an exponent. In binary it has digits of the base 10,000, of which
// the first and the last are not zero, after their number, the first one's power, the sign and the number of decimal places.
func appendNumeric(b []byte, digits string, inBinary bool) []byte {
	if !inBinary {
		return append(b, digits...)
	}
	const group, minus = 4, 0x4000
	digits, negative := strings.CutPrefix(digits, "-")
	whole, places, _ := strings.Cut(digits, ".")
	digits = "000"[:(group-len(whole)%group)%group] + whole + places + "000"[:(group-len(places)%group)%group]
	weight, sign := (len(whole)+group-1)/group-1, 0
	for strings.HasPrefix(digits, "0000") {
		digits = digits[group:]
		weight--
	}
	for strings.HasSuffix(digits, "0000") {
		digits = digits[:len(digits)-group]
	}
	if digits == "" {
		weight = 0
	} else if negative {
		sign = minus
	}
	for _, n := range [...]int{len(digits) / group, weight, sign, len(places)} {
		b = binary.BigEndian.AppendUint16(b, uint16(n))
	}
	for ; digits != ""; digits = digits[group:] {
		n, _ := strconv.Atoi(digits[:group])
		b = binary.BigEndian.AppendUint16(b, uint16(n))
	}
	return b
}

func appendTime(b []byte, value string, of pgcatalog.Type, f Form) ([]byte, error) {
	t, err := time.Parse(time.RFC3339, value)
	switch {
	case err != nil || t.Year() == 0:
		return appendSpecialTime(b, value, of, f)
	case f.Binary && of == pgcatalog.Date:
		return binary.BigEndian.AppendUint32(b, uint32((t.UnixMicro()-epoch)/microsPerDay)), nil
	case f.Binary:
		return binary.BigEndian.AppendUint64(b, uint64(t.UnixMicro()-epoch)), nil
	case of == pgcatalog.Date:
		return t.AppendFormat(b, time.DateOnly), nil
	case of == pgcatalog.Timestamp:
		return t.AppendFormat(b, "2006-01-02 15:04:05.999999"), nil
	}
	b = t.In(f.Zone).AppendFormat(b, "2006-01-02 15:04:05.999999-07:00:00") // with a Z, JDBC fails and psycopg2 reads another time
	zero := []byte(":00")
	return bytes.TrimSuffix(bytes.TrimSuffix(b, zero), zero), nil
}

// appendSpecialTime writes an instant in UTC, since no zone has rules for such years. In binary, infinity is the greatest or least integer.
func appendSpecialTime(b []byte, value string, of pgcatalog.Type, f Form) ([]byte, error) {
	t, ok := special.ParseTime(value)
	days, _ := t.Days()
	micros, fits := t.Micros()
	switch {
	case !ok || (!fits && of != pgcatalog.Date):
		return b, fmt.Errorf("can't send the query's result: %.64s is no %s. Leave that column out of the query", value, of.Name)
	case !f.Binary && of == pgcatalog.Date:
		return append(b, t.InPostgres(time.DateOnly)...), nil
	case !f.Binary && of == pgcatalog.Timestamp:
		return append(b, t.InPostgres("2006-01-02 15:04:05.999999")...), nil
	case !f.Binary:
		return append(b, t.InPostgres("2006-01-02 15:04:05.999999-07")...), nil
	case t.Infinite < 0:
		days, micros = math.MinInt32, math.MinInt64
	case t.Infinite == 0:
		days, micros = days-epoch/microsPerDay, micros-epoch
	}
	if of == pgcatalog.Date {
		return binary.BigEndian.AppendUint32(b, uint32(days)), nil
	}
	return binary.BigEndian.AppendUint64(b, uint64(micros)), nil
}
