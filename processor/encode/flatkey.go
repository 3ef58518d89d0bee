package encode

import (
	"bytes"
	"encoding/json"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/times"
)

// Key is what a record's key means, whoever has written it: the value of each column, by name.
type Key map[string]crdt.Value

// maxKeyBytes bounds the keys that are read. No row has a longer one.
const maxKeyBytes = 1 << 20

// ReadJSON reads a key in any style, and reports whether it has the writer's columns.
func (f *Flat) ReadJSON(b []byte) (Key, bool) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	var fields map[string]any
	if len(b) > maxKeyBytes || d.Decode(&fields) != nil || d.More() {
		return nil, false
	}
	return keyOf(f.declared, fields)
}

// AvroReader returns the equivalent of ReadJSON for keys of a schema, without their header.
func (f *Flat) AvroReader(s *schema.Schema) (func(b []byte) (Key, bool), error) {
	compiled, err := schema.CompileAvro(s.Files)
	if err != nil {
		return nil, err
	}
	return func(b []byte) (Key, bool) {
		if len(b) > maxKeyBytes {
			return nil, false
		}
		var fields map[string]any
		if rest, err := compiled.Decode(b, &fields); err != nil || len(rest) > 0 {
			return nil, false
		}
		return keyOf(f.declared, fields)
	}, nil
}

// AppendKey is Append for the row that has a key.
func (f *Flat) AppendKey(b []byte, key Key) ([]byte, error) {
	return f.appendColumns(b, func(i int) crdt.Value { return key[f.columns[i].Name] })
}

// keyOf converts the fields of a decoded row. One that is left out is null.
func keyOf(columns []sinks.FlatColumn, fields map[string]any) (Key, bool) {
	key := Key{}
	for name, field := range fields {
		i := slices.IndexFunc(columns, func(c sinks.FlatColumn) bool { return c.Name == name })
		if i < 0 {
			i = slices.IndexFunc(columns, func(c sinks.FlatColumn) bool { return sinks.SchemaName(c.Name) == name })
		}
		if i < 0 {
			return nil, false
		}
		v, ok := keyValue(&columns[i], field)
		if !ok {
			return nil, false
		}
		key[columns[i].Name] = v.Canonical()
	}
	return key, fields != nil
}

// keyValue converts what a decoder of JSON or Avro gives. AppendKey checks that it has the column's type.
func keyValue(c *sinks.FlatColumn, field any) (crdt.Value, bool) {
	if text, ok := specialKey(c, field); ok {
		return crdt.Text(text), true
	}
	if field != nil && isTime(c) {
		t, ok := keyTime(c, field)
		return crdt.Text(times.MicroText(t.UnixMicro())), ok && t.Nanosecond()%1000 == 0
	}
	switch x := field.(type) {
	case nil:
		return crdt.Null(), true
	case bool:
		return crdt.Bool(x), true
	case int32:
		return crdt.Int(int64(x)), true
	case int64:
		return crdt.Int(x), true
	case float32:
		return crdt.Float(float64(x)), true
	case float64:
		return crdt.Float(x), true
	case *big.Rat:
		places, _ := x.FloatPrec()
		return crdt.ParseDecimal(x.FloatString(places))
	case json.Number:
		if c.Kind == sqltype.Float {
			n, err := x.Float64()
			return crdt.Float(n), err == nil
		}
		return crdt.ParseDecimal(string(x))
	case string:
		if c.Kind == sqltype.Decimal {
			return crdt.ParseDecimal(x)
		}
		return crdt.Text(x), true
	case []any:
		return keyArray(c, x)
	case map[string]any:
		return keyObject(c, x)
	}
	return crdt.Null(), false
}

// specialKey returns a field as rows have it, if it is a special value.
func specialKey(c *sinks.FlatColumn, field any) (text string, ok bool) {
	var t special.Time
	switch x := field.(type) {
	case float32:
		text = special.NumberText(float64(x))
	case float64:
		text = special.NumberText(x)
	case string:
		t, ok = special.ParseTime(x)
	case time.Time:
		if c.Kind == sqltype.Date {
			t, ok = special.TimeOf(x.Unix()/int64(special.Day/time.Second), special.Day)
		} else {
			t, ok = special.TimeOf(x.UnixMicro(), time.Microsecond)
		}
	}
	if ok && isTime(c) {
		return t.String(), true
	}
	return text, text != ""
}

func keyTime(c *sinks.FlatColumn, field any) (time.Time, bool) {
	switch x := field.(type) {
	case time.Time:
		return x, true
	case json.Number:
		if c.Kind == sqltype.Date {
			day, err := strconv.ParseInt(string(x), 10, 24)
			return time.UnixMicro((day - epochDay) * dayMicros), err == nil
		}
		ms, err := strconv.ParseInt(string(x), 10, 50)
		return time.UnixMilli(ms), err == nil
	case string:
		for _, layout := range []string{"2006-01-02T15:04:05", time.RFC3339, time.DateOnly} {
			if t, err := time.Parse(layout, strings.Replace(x, " ", "T", 1)); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

func keyArray(c *sinks.FlatColumn, items []any) (crdt.Value, bool) {
	values := make([]crdt.Value, len(items))
	ok := c.Form == sqltype.ArrayForm
	for i := 0; i < len(items) && ok; i++ {
		values[i], ok = keyValue(&c.Parts[0], items[i])
	}
	return crdt.ListOf(values...), ok
}

func keyObject(c *sinks.FlatColumn, fields map[string]any) (crdt.Value, bool) {
	if c.Form == sqltype.RowForm {
		key, ok := keyOf(c.Parts, fields)
		var members []crdt.Value
		for _, part := range c.Parts {
			members = append(members, crdt.Text(part.Name), key[part.Name])
		}
		return crdt.ObjectOf(members...), ok
	}
	entries := map[string]crdt.Value{}
	ok := c.Form == sqltype.MapForm
	for name, field := range fields {
		if ok {
			entries[name], ok = keyValue(&c.Parts[0], field)
		}
	}
	return crdt.MapOf(entries), ok
}
