package encode

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/schema"
)

func TestAMisfitIsNamedInTheTermsOfJSON(t *testing.T) {
	text := `{"type":"record","name":"R","fields":[{"name":"k","type":"string"},{"name":"n","type":"long"}]}`
	s, err := schema.Parse(schema.Avro, []schema.File{{Name: "r.avsc", Text: text}})
	if err != nil {
		t.Fatal(err)
	}
	convert, err := FromJSON(s, s.Types[0])
	if err != nil {
		t.Fatal(err)
	}
	for object, want := range map[string]string{
		`{"k":null,"n":1}`:  "field k is null",
		`{"k":{},"n":1}`:    "field k is an object",
		`{"k":"a","n":"x"}`: "field n ",
		`{"k":"a"}`:         "field n ",
	} {
		if _, err := convert(nil, []byte(object)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "map[") {
			t.Errorf("%s: %v, want %s", object, err, want)
		}
	}
}

func TestAnObjectTakesTheBranchThatKeepsTheMostOfItsKeys(t *testing.T) {
	const (
		longs   = `{"type":"map","values":"long"}`
		short   = `{"type":"record","name":"S","fields":[{"name":"a","type":"long"}]}`
		tenths  = `{"type":"record","name":"T","fields":[{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":1}}]}`
		precise = `{"type":"record","name":"P","fields":[{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},
			{"name":"b","type":"long"}]}`
	)
	for _, c := range []struct{ first, second, value, want string }{
		{longs, short, `{"a":1}`, "\x02\x02"},
		{longs, short, `{"map":{"a":1}}`, "\x00\x02\x02a\x02\x00"},
		{longs, short, `{"S":{"a":1}}`, "\x02\x02"},
		{longs, short, `{"n.S":{"a":1}}`, "\x02\x02"},
		{short, longs, `{"z":1}`, "\x02\x02\x02z\x02\x00"},
		{tenths, precise, `{"a":1.2}`, "\x00\x02\x0c"},
		{tenths, precise, `{"a":1.2,"b":1}`, "\x02\x02\x78\x02"},
	} {
		text := `{"type":"record","name":"n.R","fields":[{"name":"k","type":[` + c.first + "," + c.second + `]}]}`
		s, err := schema.Parse(schema.Avro, []schema.File{{Name: "r.avsc", Text: text}})
		if err != nil {
			t.Fatal(err)
		}
		convert, err := FromJSON(s, s.Types[0])
		if err != nil {
			t.Fatal(err)
		}
		if got, err := convert(nil, []byte(`{"k":`+c.value+`}`)); err != nil || string(got) != c.want {
			t.Errorf("%s: got %x, %v; want %x", c.value, got, err, c.want)
		}
	}
}
