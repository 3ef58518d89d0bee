package mysql

import (
	"regexp"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

func TestAValueIsRoundedAndAKeyIsNot(t *testing.T) {
	for _, c := range []struct {
		field
		given crdt.Value
		want  string
	}{
		{field{dataType: "decimal", precision: 9, scale: 2}, crdt.Float(10.0 / 3), "3.33"},
		{field{dataType: "decimal", precision: 9, scale: 2}, emittest.Decimal("-3.335"), "-3.34"},
		{field{dataType: "decimal", precision: 30, scale: 2}, emittest.Decimal("0.30000000000000004"), "0.3"},
		{field{dataType: "int", fullType: "int"}, emittest.Decimal("-0.4"), "0"},
		{field{dataType: "datetime"}, crdt.Text("2026-12-31T23:59:59.500Z"), "2027-01-01 00:00:00"},
		{field{dataType: "datetime", cutsTimes: true}, crdt.Text("2026-12-31T23:59:59.500Z"), "2026-12-31 23:59:59"},
		{field{dataType: "date", scale: -1}, crdt.Text("2026-12-31T09:00:00.000Z"), "2026-12-31"},
		{field{dataType: "time", scale: 1}, crdt.Text("-100:00:00.25"), "-100:00:00.3"},
		{field{dataType: "char", length: 5}, crdt.Text("ann "), "ann"},
		{field{dataType: "varchar", length: 4}, crdt.Text("ann   "), "ann "},
		{field{dataType: "binary", octets: 3}, crdt.Text("a"), "a\x00\x00"},
		{field{dataType: "set", fullType: "set('a','b')"}, crdt.Text("b,a,b"), "a,b"},
	} {
		if got, err := (&column{field: c.field}).convert(c.given); got.String != c.want || err != nil {
			t.Errorf("%v in %s is %q, %v; want %q", c.given, c.dataType, got.String, err, c.want)
		}
		if got, err := (&column{field: c.field, inKey: true}).convert(c.given); err == nil {
			t.Errorf("the key %v in %s becomes %q", c.given, c.dataType, got.String)
		}
	}
}

func FuzzACellIsOneConstant(f *testing.F) {
	for _, seed := range []string{"-0", "1e999", "1e-999", "0x10", "1/2", " 1", "1) --", `'\`, "\xff'", `{"a":[1.0]}`, "2024-01-01 10:00"} {
		f.Add(seed)
	}
	constant := regexp.MustCompile(`^(-?[\d.]+(e[-+]\d+)?|'[^'\\]*'|(_utf8mb4 )?X'[0-9a-f]*')$`)
	f.Fuzz(func(t *testing.T, text string) {
		for dataType, scale := range map[string]int{"int": 0, "decimal": 2, "double": -1, "varchar": -1, "json": -1, "datetime": 3, "time": 0, "blob": -1, "uuid": -1, "inet6": -1, "year": -1} {
			c := column{field: field{dataType: dataType, precision: 9, scale: scale, length: 99, octets: 99}, declared: sinks.FlatColumn{Kind: sqltype.Text}}
			if v, err := c.convert(crdt.Text(text)); err == nil && !constant.MatchString(c.constant(v)) {
				t.Errorf("%q in %s is %s", text, dataType, c.constant(v))
			}
		}
	})
}

func TestALocalTimeIsInTheSinksZoneOnlyForATimestamp(t *testing.T) {
	for dataType, want := range map[string]string{"timestamp": "2026-06-25 09:15:00", "datetime": "2026-06-25 17:15:00"} {
		c := column{field: field{dataType: dataType}, declared: sinks.FlatColumn{Kind: sqltype.Timestamp}, zone: time.FixedZone("", 8*3600)}
		if got, err := c.convert(crdt.Text("2026-06-25T17:15:00.000Z")); got.String != want {
			t.Errorf("a %s gets %q, %v", dataType, got.String, err)
		}
	}
}
