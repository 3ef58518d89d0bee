// Package datum writes values as PostgreSQL does, in text and in binary, and reads the parameters of its clients.
package datum

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Type is a type of PostgreSQL.
type Type struct {
	OID         uint32
	Name, Short string // as SQL writes it, and as pg_type has it
	Size        int16  // -1 if it varies
}

var (
	boolean     = Type{pgtype.BoolOID, "boolean", "bool", 1}
	bigint      = Type{pgtype.Int8OID, "bigint", "int8", 8}
	double      = Type{pgtype.Float8OID, "double precision", "float8", 8}
	numeric     = Type{pgtype.NumericOID, "numeric", "numeric", -1}
	text        = Type{pgtype.TextOID, "text", "text", -1}
	timestamptz = Type{pgtype.TimestamptzOID, "timestamp with time zone", "timestamptz", 8}
	jsonb       = Type{pgtype.JSONBOID, "jsonb", "jsonb", -1}
)

// Types lists the types that columns have.
func Types() []Type { return []Type{boolean, bigint, double, numeric, text, timestamptz, jsonb} }

// TypeOf returns the type of a column. One whose values may be of any kind is jsonb, which tells numbers from texts.
func TypeOf(t scalar.Type) Type {
	switch t.Kind {
	case scalar.Bool:
		return boolean
	case scalar.Int:
		return bigint
	case scalar.Float:
		return double
	case scalar.Decimal:
		return numeric
	case scalar.Time:
		return timestamptz
	case scalar.List, scalar.Any:
		return jsonb
	}
	return text
}

const (
	// epoch is the start of the year 2000 in Unix microseconds. Binary times count from it.
	epoch = 946_684_800_000_000
	// jsonbVersion begins a binary jsonb.
	jsonbVersion = 1
)

// Append appends a value of a column of a type. The value is not null.
func Append(b []byte, v crdt.Value, t Type, inBinary bool) ([]byte, error) {
	switch kind := v.Kind(); {
	case t == text && kind == crdt.KindText:
		return append(b, v.Text()...), nil
	case t == jsonb && inBinary:
		return v.AppendJSON(append(b, jsonbVersion)), nil
	case t == jsonb:
		return v.AppendJSON(b), nil
	case t == boolean && kind == crdt.KindBool:
		return append(b, boolByte(v.Bool(), inBinary)), nil
	case t == bigint && kind == crdt.KindInt && inBinary:
		return binary.BigEndian.AppendUint64(b, uint64(v.Int())), nil
	case t == bigint && kind == crdt.KindInt:
		return strconv.AppendInt(b, v.Int(), 10), nil
	case t == double && kind == crdt.KindFloat:
		return appendFloat(b, v.Float(), inBinary), nil
	case t == numeric && kind == crdt.KindFloat:
		return appendNumeric(b, strconv.FormatFloat(v.Float(), 'f', -1, 64), inBinary)
	case t == numeric && kind == crdt.KindDecimal:
		return appendNumeric(b, string(v.AppendJSON(nil)), inBinary)
	case t == timestamptz && kind == crdt.KindText:
		return appendTime(b, v.Text(), inBinary)
	}
	return b, fmt.Errorf("%.64s is not of the type %s", v.AppendJSON(nil), t.Name)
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

// appendNumeric appends a number that is given by its digits, without an exponent.
func appendNumeric(b []byte, digits string, inBinary bool) ([]byte, error) {
	if !inBinary {
		return append(b, digits...), nil
	}
	whole, places, _ := strings.Cut(digits, ".")
	units, _ := new(big.Int).SetString(whole+places, 10)
	n := pgtype.Numeric{Int: units, Exp: -int32(len(places)), Valid: true}
	return pgtype.NumericCodec{}.PlanEncode(nil, numeric.OID, pgtype.BinaryFormatCode, n).Encode(n, b)
}

func appendTime(b []byte, value string, inBinary bool) ([]byte, error) {
	t, err := time.Parse(time.RFC3339, value)
	switch {
	case err != nil:
		return b, err
	case inBinary:
		return binary.BigEndian.AppendUint64(b, uint64(t.UnixMicro()-epoch)), nil
	}
	return t.AppendFormat(b, "2006-01-02 15:04:05.999999-07"), nil // with a Z, JDBC fails and psycopg2 reads another time
}
