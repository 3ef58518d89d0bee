package decode

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/times"
)

// maxDecimal bounds the bytes of a decimal that is a value: 154 digits.
const maxDecimal = 64

var badDecimal = crdt.Unusable(fmt.Sprintf("a decimal without digits, of more than %d bytes, or with a scale beyond %d", maxDecimal, schema.MaxScale))

var longDecimal = crdt.Unusable(fmt.Sprintf("a decimal of more than %d digits", crdt.MaxDecimalDigits))

// decimalOf returns the value of a decimal whose units b has in two's complement. Without places it is an integer, if it fits 64 bits.
// Any other is a decimal if exact is set, and else what JSON makes of the same digits.
func decimalOf(b []byte, scale int64, exact bool) (crdt.Value, State) {
	if len(b) == 0 || len(b) > maxDecimal || scale < -schema.MaxScale || scale > schema.MaxScale {
		return badDecimal, Unusable
	}
	for len(b) > 1 && b[0] == byte(int8(b[1])>>7) { // only repeats the sign
		b = b[1:]
	}
	var digits string
	if len(b) <= 8 {
		v := int64(int8(b[0]))
		for _, c := range b[1:] {
			v = v<<8 | int64(c)
		}
		switch {
		case scale == 0 || scale < 0 && v == 0:
			return crdt.Int(v), Present
		case exact && scale > 0 && scale <= crdt.MaxDecimalDigits:
			return crdt.DecimalOf(v, int(scale)), Present
		case scale > 0 && scale < int64(len(tens)) && v > -1<<53 && v < 1<<53: // both are exact, so the quotient is rounded once
			return crdt.Float(float64(v) / float64(tens[scale])), Present
		}
		digits = strconv.FormatInt(v, 10)
	} else {
		digits = signedOf(b).String()
	}
	if scale > 0 {
		digits += "e-" + strconv.FormatInt(scale, 10)
	} else {
		digits += strings.Repeat("0", int(-scale))
	}
	v, _ := crdt.ParseNumber(digits) // never out of range
	if exact && v.Kind() != crdt.KindInt {
		return exactly(digits)
	}
	return v, Present
}

// signedOf reads some bytes in two's complement.
func signedOf(b []byte) *big.Int {
	v := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		v.Sub(v, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return v
}

// exactly returns the decimal that a number's text spells.
func exactly(number string) (crdt.Value, State) {
	if v, ok := crdt.ParseDecimal(number); ok {
		return v, Present
	}
	return longDecimal, Unusable
}

// Base64Decimal returns the decimal whose units a text holds as Kafka Connect writes them, or a value that is unusable.
func Base64Decimal(text string, scale int) crdt.Value {
	v, _ := connectDecimal(crdt.Text(text), int64(scale), true)
	return v
}

// roundedFields adds to a remark the wanted fields that are decimals with places in a type.
func roundedFields(r *Remark, t *schema.Type, wanted [][]string) *Remark {
	for slot, path := range wanted {
		if types, found, _ := t.Find(path); found == len(path) && slices.ContainsFunc(types, hasPlaces) {
			r = r.withUnit(slot, schema.Decimal)
		}
	}
	return r
}

// hasPlaces reports whether a type is a decimal that may have places.
func hasPlaces(t *schema.Type) bool {
	return t.Logical == schema.Decimal && t.Scale > 0 || t.Logical == schema.BigDecimal || t.Logical == schema.VariableDecimal || t.Logical == schema.TextDecimal
}

func (s *scan) decimal(slot int, b []byte, scale int64) {
	s.row.Values[slot], s.row.States[slot] = decimalOf(b, scale, s.exact)
}

// bigDecimal reads Avro's big-decimal: the unscaled number as bytes, then the scale.
func (s *scan) bigDecimal(slot int, b []byte) {
	inner := scan{b: b}
	unscaled := inner.take(uint64(inner.long()))
	if scale := inner.long(); inner.err == nil && inner.i == len(b) {
		s.decimal(slot, unscaled, scale)
	} else {
		s.row.spoil(slot, "a damaged big-decimal")
	}
}

// duration writes Avro's months, days and milliseconds as ISO 8601 does.
func (s *scan) duration(slot int, b []byte) {
	months, days, ms := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]), binary.LittleEndian.Uint32(b[8:])
	s.setScratchText(slot, fmt.Appendf(s.scratch, "P%dM%dDT%d.%03dS", months, days, ms/1000, ms%1000))
}

// float32 sets a field to the shortest decimal that stands for a 32-bit float, which is the literal that it was written as: 0.1, not
// 0.10000000149011612.
func (s *scan) float32(slot int, bits uint32) {
	f := float64(math.Float32frombits(bits))
	if small := f == math.Trunc(f) && math.Abs(f) <= 1<<24; !small {
		var text [32]byte
		f, _ = strconv.ParseFloat(borrow(strconv.AppendFloat(text[:0], f, 'e', -1, 32)), 64) // NaN and infinities stay
	}
	s.float(slot, f)
}

// timeUnits turns a writer's numbers of a unit of time into the reader's.
type timeUnits struct {
	times, by int64
	result    schema.Logical // what the value counts; "" if that is not known
	state     State
}

// newTimeUnits returns the conversion between two logical types that count from the same origin. Either may be missing: a plain number is
// taken as it is.
func newTimeUnits(writer, reader schema.Logical) timeUnits {
	u := timeUnits{times: 1, by: 1, result: reader}
	if writer.Unit().From == 0 {
		writer = reader
	}
	switch {
	case reader.Instant():
		u.result = schema.TimestampMillis
	case reader == "":
		u.result = writer
	}
	if from, to := writer.Unit().Nanos, u.result.Unit().Nanos; to > 0 {
		u.times, u.by = max(1, from/to), max(1, to/from)
	}
	u.state = stateOf(u.result)
	if reader.Instant() {
		u.state = Instant
	}
	return u
}

// stateOf returns the state of a field that holds a number of a logical type.
func stateOf(l schema.Logical) State {
	for state, nanos := range stateNanos {
		if l.Unit() == (schema.Unit{From: schema.Epoch, Nanos: nanos}) {
			return State(state)
		}
	}
	return Present
}

func (u *timeUnits) convert(v int64) (crdt.Value, State) {
	switch {
	case u.by > 1:
		v = times.FloorDiv(v, u.by)
	case u.times > 1 && (v > math.MaxInt64/u.times || v < math.MinInt64/u.times):
		return crdt.Unusable(outOfRange), Unusable
	}
	return crdt.Int(v * u.times), u.state
}

var stateNanos = [...]int64{Days: 86_400e9, Millis: 1e6, Micros: 1e3, Nanos: 1}

// Unit returns what the number of a field in one of the states Days to Nanos counts.
func (s State) Unit() time.Duration { return time.Duration(stateNanos[s]) }

// Counted returns the time of a field in one of the states Days to Nanos. Such a number has no zone of its own, so it is of the
// clock's. It fails with times.ErrTime.
func Counted(c *times.Clock, n int64, unit State) (int64, error) {
	u := timeUnits{times: max(1, stateNanos[unit]/1e6), by: max(1, 1e6/stateNanos[unit])}
	local, state := u.convert(n)
	if state == Unusable || !times.InRange(local.Int()) {
		return 0, times.ErrTime
	}
	ms := c.FromLocal(local.Int())
	if !times.InRange(ms) {
		return 0, times.ErrTime
	}
	return ms, nil
}
