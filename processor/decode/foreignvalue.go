package decode

import (
	"bytes"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/times"
)

// This file has what other engines make of single values of JSON. Each method writes a value, and reports whether the engine has one.

var integerBits = map[recordformat.Type]int{recordformat.Tinyint: 8, recordformat.Smallint: 16, recordformat.Int: 32, recordformat.Bigint: 64}

const (
	dayPattern    = `^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])`
	minutePattern = `(?:[01]\d|2[0-4]):[0-5]\d`
	secondPattern = `:[0-5]\d(?:\.\d{0,9})?`
)

var (
	numeral    = regexp.MustCompile(`^[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?$`)
	flinkTimes = map[recordformat.Reader]*regexp.Regexp{
		recordformat.Flink:    regexp.MustCompile(dayPattern + " " + minutePattern + secondPattern + "$"),
		recordformat.FlinkISO: regexp.MustCompile(dayPattern + "[Tt]" + minutePattern + "(?:" + secondPattern + ")?$"),
	}
	// These match the numbers that only the engines read.
	onlyInFlink      = regexp.MustCompile(`^[-+]?(?:NaN|Infinity|\.?\d[-+\d.eE]*[dDfF]|0[xX]\S+[pP]\S+)$`)
	onlyInRisingWave = regexp.MustCompile(`(?i)^[-+]?(?:nan|inf|(?:positive_|negative_)?infinity|\d[\d.]*_[\d._]*)$`)

	isoClock, _ = times.NewClock("", "", time.UTC)
)

func (d Document) isNumber() bool  { return d[0] == '-' || d[0]-'0' <= 9 }
func (d Document) isBoolean() bool { return d[0] == 't' || d[0] == 'f' }
func (d Document) isWhole() bool   { return d.isNumber() && !bytes.ContainsAny(d, ".eE") }

// spelling returns the value of a text, and any other document as it is written.
func (d Document) spelling() string {
	if d.isText() {
		return d.Value().Text()
	}
	return borrow(d)
}

// HasMinus reports whether a number begins with a minus, also within quotes.
func (d Document) HasMinus() bool { return strings.HasPrefix(strings.TrimSpace(d.spelling()), "-") }

func (f *Foreign) integer(s string, t recordformat.Type) bool {
	n, err := strconv.ParseInt(s, 10, integerBits[t])
	return err == nil && f.write(crdt.Int(n))
}

// float writes the float that d spells as s.
func (f *Foreign) float(d Document, s string, onlyThere *regexp.Regexp) bool {
	if d.isNumber() || onlyThere.MatchString(s) {
		return f.keep(d)
	}
	if !numeral.MatchString(s) {
		return false
	}
	x, err := strconv.ParseFloat(s, 64)
	if err != nil { // an infinity
		return f.keep(d)
	}
	f.out = strconv.AppendFloat(f.out, x, 'e', -1, 64)
	return true
}

func (f *Foreign) date(d Document) bool {
	_, err := time.Parse(time.DateOnly, d.spelling())
	return err == nil && f.keep(d)
}

// asFlink leaves to the column what that converts as Flink does. It also leaves an object or an array of another type, after which Flink
// loses its place in the record.
func (f *Foreign) asFlink(d Document, t recordformat.Type) bool {
	if d.IsObject() || d.IsArray() || t == recordformat.Text || t == recordformat.Boolean {
		return f.keep(d)
	}
	s := strings.TrimFunc(d.spelling(), func(r rune) bool { return r <= ' ' })
	switch t {
	case recordformat.Tinyint, recordformat.Smallint:
		return f.integer(s, t)
	case recordformat.Int, recordformat.Bigint:
		if !d.isNumber() || d.isWhole() {
			return f.integer(s, t)
		}
		x, _ := strconv.ParseFloat(s, 64)
		bound := math.Ldexp(1, integerBits[t]-1)
		return x >= -bound && x <= bound-1 && f.keep(d)
	case recordformat.Double:
		return f.float(d, s, onlyInFlink)
	case recordformat.Decimal:
		if v, ok := crdt.ParseDecimal(s); ok {
			return f.write(v)
		}
		return numeral.MatchString(s) && f.keep(d)
	case recordformat.Date:
		return f.date(d)
	case recordformat.Timestamp, recordformat.Timestamptz:
		local, zoned := strings.CutSuffix(d.spelling(), "Z")
		return zoned == (t == recordformat.Timestamptz) && flinkTimes[f.reader].MatchString(local) && f.keep(d)
	}
	return false
}

// asRisingWave converts between texts and other values, except in Debezium's changes.
func (f *Foreign) asRisingWave(d Document, t *recordformat.Declared) bool {
	converts := f.reader == recordformat.RisingWave
	switch s := d.spelling(); t.Type {
	case recordformat.Boolean:
		if !converts && d.isNumber() {
			return (s == "0" || s == "1") && f.write(crdt.Bool(s == "1"))
		}
		return d.isBoolean() && f.keep(d)
	case recordformat.Tinyint, recordformat.Smallint, recordformat.Int, recordformat.Bigint:
		return (converts || d.isNumber()) && f.integer(s, t.Type)
	case recordformat.Double:
		return (converts || d.isNumber()) && f.float(d, s, onlyInRisingWave)
	case recordformat.Decimal:
		return f.decimal96(d)
	case recordformat.Text:
		if d.isText() {
			return f.keep(d)
		}
		return converts && f.printed(d)
	case recordformat.JSONB:
		if converts {
			return f.keep(d)
		}
		return f.unquoted(d, &recordformat.Declared{Type: recordformat.Any})
	case recordformat.Row:
		return converts && f.unquoted(d, t)
	case recordformat.Date:
		return f.day(d)
	case recordformat.Timestamp, recordformat.Timestamptz:
		if d.isText() {
			return f.writtenTime(s, t.Type == recordformat.Timestamptz && f.instants != recordformat.LocalTexts)
		}
		return f.countedTime(s, t.Type == recordformat.Timestamp || f.instants == "")
	}
	return false
}

func (f *Foreign) unquoted(d Document, t *recordformat.Declared) bool {
	if !d.isText() {
		return false
	}
	inner := quoted(d)
	return inner != nil && f.value(inner, t)
}

// printed writes a number or a boolean as a text. A float has its fewest digits, and no exponent.
func (f *Foreign) printed(d Document) bool {
	if d.isWhole() || d.isBoolean() {
		return f.write(crdt.Text(borrow(d)))
	}
	x, err := strconv.ParseFloat(borrow(d), 64)
	return err == nil && f.write(crdt.Text(strconv.FormatFloat(x, 'f', -1, 64)))
}

// decimal96 writes a decimal of RisingWave. A fraction without quotes has been a float.
func (f *Foreign) decimal96(d Document) bool {
	s := d.spelling()
	if d.isNumber() && !d.isWhole() {
		x, err := strconv.ParseFloat(s, 64)
		return err == nil && f.write(decimal.OfFloat96(x, 64))
	}
	if v, ok := crdt.ParseDecimal(s); ok {
		return f.write(decimal.Fit96(v))
	}
	return (numeral.MatchString(s) || onlyInRisingWave.MatchString(s) || variableDecimal.Match(d)) && f.keep(d)
}

// day writes a date. A number counts days.
func (f *Foreign) day(d Document) bool {
	days, err := strconv.ParseInt(borrow(d), 10, 32)
	if err != nil {
		return f.date(d)
	}
	return f.write(crdt.Text(time.Unix(days*24*3600, 0).UTC().Format(time.DateOnly)))
}

// writtenTime writes the time of a text. One with a zone needs its offset, and one without ignores it.
func (f *Foreign) writtenTime(s string, zoned bool) bool {
	end := strings.LastIndexAny(s, "+-ZzU")
	switch hasOffset := end > len(time.DateOnly); {
	case hasOffset && zoned:
		s = strings.TrimSpace(s[:end]) + strings.Replace(s[end:], "UTC", "Z", 1)
	case hasOffset:
		s = s[:end]
	case zoned:
		return false
	}
	_, err := isoClock.Parse(crdt.Text(s))
	return err == nil && f.write(crdt.Text(s))
}

// countedTime writes the time of a number. If its unit is guessed, its size tells that.
func (f *Foreign) countedTime(s string, guessed bool) bool {
	n, err := strconv.ParseInt(s, 10, 64)
	below := func(bound int64) bool { return guessed && n > -bound && n < bound }
	var at time.Time
	switch {
	case err != nil:
		return false
	case below(1e11):
		at = time.Unix(n, 0)
	case below(1e14), !guessed && f.instants == recordformat.Millis:
		at = time.UnixMilli(n)
	case below(1e17), !guessed && f.instants == recordformat.Micros:
		at = time.UnixMicro(n)
	case guessed:
		at = time.UnixMicro(n / 1000)
	default:
		return false
	}
	return f.write(crdt.Text(at.UTC().Format(time.RFC3339Nano)))
}
