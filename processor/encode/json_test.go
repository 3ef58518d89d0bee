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
