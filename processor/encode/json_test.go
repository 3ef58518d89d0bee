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

// A running job must write the same bytes with every build. Version 1.12.1 of the library chooses the record.
func TestAnObjectTakesTheFirstBranchThatItFits(t *testing.T) {
	text := `[{"type":"map","values":"long"},{"type":"record","name":"S","fields":[{"name":"a","type":"long"}]}]`
	s, err := schema.Parse(schema.Avro, []schema.File{{Name: "r.avsc", Text: `{"type":"record","name":"R","fields":[{"name":"k","type":` + text + `}]}`}})
	if err != nil {
		t.Fatal(err)
	}
	convert, err := FromJSON(s, s.Types[0])
	if err != nil {
		t.Fatal(err)
	}
	if got, err := convert(nil, []byte(`{"k":{"a":1}}`)); err != nil || string(got) != "\x00\x02\x02a\x02\x00" {
		t.Errorf("got %x, %v; want the map", got, err)
	}
}
