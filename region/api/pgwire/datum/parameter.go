package datum

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/times"
)

// Parameter reads the values that a client sends with one type. Its functions report whether the value is valid.
type Parameter struct {
	Type   sqltype.Type
	text   func(string) (crdt.Value, bool)
	binary func([]byte) (crdt.Value, bool)
}

var (
	asText = Parameter{sqltype.Type{Kind: sqltype.Text}, parseText, func(b []byte) (crdt.Value, bool) { return parseText(string(b)) }}
	asInt  = Parameter{sqltype.Type{Kind: sqltype.Int}, parseInt, decodeInt}
	asReal = Parameter{sqltype.Type{Kind: sqltype.Float}, parseFloat, decodeFloat}

	parameters = map[uint32]Parameter{
		pgtype.TextOID: asText, pgtype.VarcharOID: asText, pgtype.BPCharOID: asText, pgtype.NameOID: asText, pgtype.QCharOID: asText,
		pgtype.Int2OID: asInt, pgtype.Int4OID: asInt, pgtype.Int8OID: asInt, pgtype.OIDOID: asInt,
		pgtype.Float4OID: asReal, pgtype.Float8OID: asReal,
		pgtype.TimestamptzOID: {Type: sqltype.Type{Kind: sqltype.Timestamptz}, binary: decodeTime}, // its text depends on the zone
		pgtype.TimestampOID:   {sqltype.Of(sqltype.Timestamp), parseLocal(0), decodeTime},
		pgtype.DateOID:        {sqltype.Of(sqltype.Date), parseLocal(24 * time.Hour), decodeTime},
		pgtype.JSONOID:        asText,
		pgtype.BoolOID:        {sqltype.Type{Kind: sqltype.Bool}, parseBool, decodeBool},
		pgtype.NumericOID:     {sqltype.Type{Kind: sqltype.Decimal, Scale: -1}, crdt.ParseDecimal, decodeNumeric},
		pgtype.JSONBOID:       {sqltype.Type{Kind: sqltype.Any}, parseJSON, decodeJSON},
		pgtype.IntervalOID:    {asText.Type, parseInterval, decodeInterval},
		pgtype.UUIDOID:        {asText.Type, parseUUID, decodeUUID},
	}
)

// ParameterOf returns the reader of a type, and reports whether parameters may have that type. An instant without an offset is in zone.
func ParameterOf(oid uint32, zone *time.Location) (Parameter, bool) {
	if element, ok := pgcatalog.ElementOf(oid); ok && element != pgcatalog.Interval {
		p, ok := ParameterOf(element.OID, zone)
		return p.array(), ok
	}
	p, ok := parameters[oid]
	if oid == pgtype.TimestamptzOID {
		p.text = parseInstant(zone)
	}
	return p, ok
}

// ParameterFor is ParameterOf for a parameter whose place in its statement is known. Beside JSON, a jsonb is a document and no value of any kind.
func ParameterFor(place sqltype.Type, oid uint32, zone *time.Location) (Parameter, bool) {
	document := Parameter{sqltype.Of(sqltype.JSON), parseDocument, decodeDocument}
	switch {
	case oid == pgtype.JSONBOID && place.IsJSON():
		return document, true
	case oid == pgtype.JSONBArrayOID && place.Element().IsJSON():
		return document.array(), true
	}
	return ParameterOf(oid, zone)
}

func parseDocument(s string) (crdt.Value, bool) {
	return crdt.Text(s), utf8.ValidString(s) && expr.IsJSON(s)
}

func decodeDocument(b []byte) (crdt.Value, bool) {
	if len(b) == 0 || b[0] != jsonbVersion {
		return crdt.Null(), false
	}
	return parseDocument(string(b[1:]))
}

// Read returns the value that b holds, which is null for nil. It reports whether b is valid. The value shares no bytes with b.
func (p Parameter) Read(b []byte, inBinary bool) (crdt.Value, bool) {
	switch {
	case b == nil:
		return crdt.Null(), true
	case inBinary:
		return p.binary(b)
	case p.Type.Base() == sqltype.Text:
		return p.text(string(b))
	}
	return p.text(strings.TrimSpace(string(b)))
}

func parseText(s string) (crdt.Value, bool) { return crdt.Text(s), utf8.ValidString(s) }

func parseBool(s string) (crdt.Value, bool) {
	switch strings.ToLower(s) {
	case "t", "true", "y", "yes", "on", "1":
		return crdt.Bool(true), true
	case "f", "false", "n", "no", "off", "0":
		return crdt.Bool(false), true
	}
	return crdt.Null(), false
}

func decodeBool(b []byte) (crdt.Value, bool) {
	return crdt.Bool(len(b) == 1 && b[0] != 0), len(b) == 1
}

func parseInt(s string) (crdt.Value, bool) {
	i, err := strconv.ParseInt(s, 10, 64)
	return crdt.Int(i), err == nil
}

func decodeInt(b []byte) (crdt.Value, bool) {
	switch len(b) {
	case 2:
		return crdt.Int(int64(int16(binary.BigEndian.Uint16(b)))), true
	case 4:
		return crdt.Int(int64(int32(binary.BigEndian.Uint32(b)))), true
	case 8:
		return crdt.Int(int64(binary.BigEndian.Uint64(b))), true
	}
	return crdt.Null(), false
}

func parseFloat(s string) (crdt.Value, bool) {
	f, err := strconv.ParseFloat(s, 64)
	v, ok := finite(f)
	return v, ok && err == nil
}

func decodeFloat(b []byte) (crdt.Value, bool) {
	switch len(b) {
	case 4:
		return finite(float64(math.Float32frombits(binary.BigEndian.Uint32(b))))
	case 8:
		return finite(math.Float64frombits(binary.BigEndian.Uint64(b)))
	}
	return crdt.Null(), false
}

func finite(f float64) (crdt.Value, bool) { return crdt.Float(f), !math.IsNaN(f) && !math.IsInf(f, 0) }

func decodeNumeric(b []byte) (crdt.Value, bool) {
	const head = 8 // the number of digits of base 10,000, the weight of the first, the sign and the scale
	if len(b) < head || len(b) > head+crdt.MaxDecimalDigits {
		return crdt.Null(), false
	}
	// pgtype multiplies once for each place, so eight bytes could keep it busy for seconds.
	weight, scale := int(int16(binary.BigEndian.Uint16(b[2:]))), int(binary.BigEndian.Uint16(b[6:]))
	if max(weight, -weight, scale) > crdt.MaxDecimalDigits {
		return crdt.Null(), false
	}
	var n pgtype.Numeric
	err := pgtype.NumericCodec{}.PlanScan(nil, pgtype.NumericOID, pgtype.BinaryFormatCode, &n).Scan(b, &n)
	if err != nil || n.Int == nil { // NaN and the infinities have no digits
		return crdt.Null(), false
	}
	return crdt.ParseDecimal(n.Int.String() + "e" + strconv.Itoa(int(n.Exp)))
}

// timeLayouts are the forms in which drivers write times and dates.
var timeLayouts = func() (all []string) {
	for _, clock := range [...]string{" 15:04:05", "T15:04:05", " 15:04", "T15:04", ""} {
		for _, zone := range [...]string{"Z07", "Z07:00", "", "Z07:00:00", "Z0700", " Z07", " Z07:00"} {
			all = append(all, time.DateOnly+clock+zone)
		}
	}
	return all
}()

func parseTime(s string) (t time.Time, zoned, ok bool) {
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, strings.Contains(layout, "Z"), true
		}
	}
	return t, false, false
}

func parseInstant(zone *time.Location) func(string) (crdt.Value, bool) {
	return func(s string) (crdt.Value, bool) {
		t, zoned, ok := parseTime(s)
		if ms := t.UnixMilli(); !zoned {
			t = t.Add(time.Duration(times.FromLocal(ms, zone)-ms) * time.Millisecond)
		}
		v, inRange := timeValue(t)
		return v, ok && inRange
	}
}

// parseLocal reads what a clock shows, in whole units. It drops an offset, which JDBC sends with every date.
func parseLocal(unit time.Duration) func(string) (crdt.Value, bool) {
	return func(s string) (crdt.Value, bool) {
		t, _, ok := parseTime(s)
		_, offset := t.Zone()
		v, inRange := timeValue(t.Add(time.Duration(offset) * time.Second).Truncate(unit))
		return v, ok && inRange
	}
}

// decodeTime reads a date, in days, or a time, in microseconds.
func decodeTime(b []byte) (crdt.Value, bool) {
	since, ok := decodeInt(b)
	if len(b) == 4 {
		return timeValue(time.UnixMicro(epoch).UTC().AddDate(0, 0, int(since.Int())))
	}
	v, inRange := timeValue(time.UnixMicro(since.Int() + epoch)) // a sum that wraps is out of range too
	return v, ok && len(b) == 8 && inRange
}

// timeValue drops what is finer than a microsecond.
func timeValue(t time.Time) (crdt.Value, bool) {
	t = t.UTC()
	return crdt.Text(times.MicroText(t.UnixMicro())), t.Year() >= 1 && t.Year() <= 9999
}

// parseJSON reads what is compared with a column of any kind. What is no JSON is a text, since drivers send texts without a type.
func parseJSON(s string) (crdt.Value, bool) {
	if !json.Valid([]byte(s)) {
		return parseText(s)
	}
	switch s = strings.TrimSpace(s); s[0] {
	case '"':
		err := json.Unmarshal([]byte(s), &s)
		return crdt.Text(s), err == nil
	case 't', 'f':
		return parseBool(s)
	case 'n':
		return crdt.Null(), true
	}
	if v, ok := parseInt(s); ok {
		return v, true
	}
	return parseFloat(s)
}

func decodeJSON(b []byte) (crdt.Value, bool) {
	if len(b) == 0 || b[0] != jsonbVersion {
		return crdt.Null(), false
	}
	return parseJSON(string(b[1:]))
}

func parseUUID(s string) (crdt.Value, bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	v, ok := decodeUUID(b)
	return v, ok && err == nil
}

func decodeUUID(b []byte) (crdt.Value, bool) {
	if len(b) != 16 {
		return crdt.Null(), false
	}
	return crdt.Text(pgtype.UUID{Bytes: [16]byte(b), Valid: true}.String()), true
}

// parseInterval drops the comma that Python writes after the days.
func parseInterval(s string) (crdt.Value, bool) { return parseText(strings.ReplaceAll(s, ",", "")) }

// decodeInterval returns an interval as SQL writes it, without what is finer than a millisecond.
func decodeInterval(b []byte) (crdt.Value, bool) {
	var i pgtype.Interval
	err := pgtype.IntervalCodec{}.PlanScan(nil, pgtype.IntervalOID, pgtype.BinaryFormatCode, &i).Scan(b, &i)
	return crdt.Text(fmt.Sprintf("%d months %d days %d ms", i.Months, i.Days, i.Microseconds/1000)), err == nil
}
