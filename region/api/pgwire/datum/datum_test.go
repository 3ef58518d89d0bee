package datum

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

func decimal(s string) crdt.Value {
	v, _ := crdt.ParseDecimal(s)
	return v
}

func TestValuesAreWrittenAsPostgreSQLDoesAndReadBack(t *testing.T) {
	wide := strings.Repeat("9", 60) + "." + strings.Repeat("1", 20)
	for _, c := range []struct {
		of   pgcatalog.Type
		v    crdt.Value
		want string
	}{
		{pgcatalog.Bool, crdt.Bool(false), "f"},
		{pgcatalog.Bigint, crdt.Int(-1 << 63), "-9223372036854775808"},
		{pgcatalog.Double, crdt.Float(1e14), "100000000000000"},
		{pgcatalog.Double, crdt.Float(1e15), "1e+15"},
		{pgcatalog.Double, crdt.Float(-0.00001), "-1e-05"},
		{pgcatalog.Numeric, decimal("0.30"), "0.30"},
		{pgcatalog.Numeric, decimal("0.00"), "0.00"},
		{pgcatalog.Numeric, decimal("-0.000000007"), "-0.000000007"},
		{pgcatalog.Numeric, decimal("100000000"), "100000000"},
		{pgcatalog.Numeric, decimal(wide), wide},
		{pgcatalog.Text, crdt.Text(" é "), " é "},
		{pgcatalog.JSONB, crdt.Text("7"), `"7"`},
		{pgcatalog.JSONB, crdt.Float(0.1), "0.1"},
		{pgcatalog.Timestamptz, crdt.Text("2026-03-05T09:00:00.000Z"), "2026-03-05 09:00:00+00"},
		{pgcatalog.Timestamptz, crdt.Text("1969-12-31T23:59:59.990Z"), "1969-12-31 23:59:59.99+00"},
		{pgcatalog.Timestamp, crdt.Text("2026-03-05T09:00:00.000Z"), "2026-03-05 09:00:00"},
		{pgcatalog.Date, crdt.Text("1969-12-31T00:00:00.000Z"), "1969-12-31"},
		{arrayOf(sqltype.Int), crdt.ListOf(), "{}"},
		{arrayOf(sqltype.Int), crdt.ListOf(crdt.Int(1), crdt.Null()), "{1,NULL}"},
		{arrayOf(sqltype.Text), crdt.ListOf(crdt.Text(""), crdt.Text("null"), crdt.Text(`a,"\`), crdt.Text("é")), `{"","null","a,\"\\",é}`},
	} {
		for _, inBinary := range []bool{false, true} {
			b, err := Append(nil, c.v, c.of, Form{inBinary, time.UTC})
			if err != nil || !inBinary && string(b) != c.want {
				t.Errorf("%s is written as %q, %v", c.want, b, err)
			}
			p, _ := ParameterOf(c.of.OID, time.UTC)
			if back, ok := p.Read(b, inBinary); !ok || crdt.Compare(back, c.v) != 0 {
				t.Errorf("%s is read back as %s (binary: %t)", c.want, back.AppendJSON(nil), inBinary)
			}
		}
	}
	if _, err := Append(nil, crdt.Text("7"), pgcatalog.Bigint, Form{}); err == nil {
		t.Error("a text is written as a bigint")
	}
}

func TestParametersAreReadOrRefused(t *testing.T) {
	const refused = ""
	for _, c := range []struct {
		oid        uint32
		inBinary   bool
		sent, want string
	}{
		{pgtype.Int2OID, true, "\xff\xfe", "-2"},
		{pgtype.Int8OID, true, "\x01", refused},
		{pgtype.Float4OID, true, "\x3f\xc0\x00\x00", "1.5"},
		{pgtype.Float8OID, false, "NaN", refused},
		{pgtype.NumericOID, true, "\x00\x00\x00\x00\xc0\x00\x00\x00", refused},         // NaN
		{pgtype.NumericOID, true, "\x00\x01\x7f\xff\x00\x00\x3f\xff\x00\x01", refused}, // 1e131068
		{pgtype.NumericOID, true, "\x00\x09\x00\x00\x00\x00\x00\x00\x00\x01", refused}, // digits are missing
		{pgtype.TextOID, false, "\xff", refused},
		{pgtype.DateOID, true, "\x00\x00\x00\x1f", `"2000-02-01T00:00:00.000Z"`},
		{pgtype.DateOID, false, "2026-03-05 +01", `"2026-03-05T00:00:00.000Z"`},
		{pgtype.TimestamptzOID, false, "2026-03-05T09:00:00.1239+05:30", `"2026-03-05T03:30:00.123900Z"`},
		{pgtype.TimestamptzOID, true, "\x7f\xff\xff\xff\xff\xff\xff\xff", refused}, // infinity
		{pgtype.JSONBOID, false, "Oslo", `"Oslo"`},
		{pgtype.JSONBOID, false, "[1]", refused},
		{pgtype.UUIDOID, false, "A0EEBC999C0B4EF8BB6D6BB9BD380A11", `"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"`},
	} {
		p, _ := ParameterOf(c.oid, time.UTC)
		got := refused
		if v, ok := p.Read([]byte(c.sent), c.inBinary); ok {
			got = string(v.AppendJSON(nil))
		}
		if got != c.want {
			t.Errorf("%q of type %d is read as %s; want %s", c.sent, c.oid, got, c.want)
		}
	}
}

func arrayOf(k sqltype.Kind) pgcatalog.Type {
	return pgcatalog.TypeOf(sqltype.ArrayOf(sqltype.Type{Kind: k}))
}

func FuzzArray(f *testing.F) {
	texts := arrayOf(sqltype.Text)
	f.Add([]byte(`{a, "b\"" ,NULL}`), false)
	f.Add(appendBinaryArray(nil, [][]byte{{'a'}, nil}, pgcatalog.Text.OID), true)
	f.Fuzz(func(t *testing.T, sent []byte, inBinary bool) {
		p, _ := ParameterOf(texts.OID, time.UTC)
		v, ok := p.Read(sent, inBinary)
		if !ok || v.IsNull() {
			return
		}
		written, err := Append(nil, v, texts, Form{Binary: !inBinary})
		if back, _ := p.Read(written, !inBinary); err != nil || back != v {
			t.Fatalf("%q is written as %q: %v", sent, written, err)
		}
	})
}
